/* bpe.c — byte pair encoding: applies the learned merges to one piece of text.
 *
 *     start with one token per byte or character; while adjacent tokens form a known
 *     pair, merge the pair that was learned first, from left to right
 *
 * Sennrich, Haddow and Birch, Neural Machine Translation of Rare Words with Subword
 * Units, 2016, arXiv:1508.07909, at byte level as in Radford et al., 2019.  O(n log n)
 * for n bytes, because a piece may be as long as a file. */

#include "data/text/bpe.h"

#include "base/allocation.h"

#include <stdlib.h>

static const uint32_t none = UINT32_MAX; /* no neighbor, or a merged-away token */

static uint64_t key_of(uint32_t left, uint32_t right)
{
    return (uint64_t)left << 32 | right;
}

tally_status tally_bpe_add(tally_bpe *b, uint32_t left, uint32_t right, uint32_t joined)
{
    size_t at;

    TALLY_TRY(tally_array_reserve(&b->joined, &b->capacity, b->pairs.count + 1,
                                  sizeof *b->joined));
    TALLY_TRY(tally_hash_map_insert(&b->pairs, key_of(left, right), &at));
    b->joined[at] = joined;
    return TALLY_OK;
}

/* ---- a piece ---- */

tally_status tally_bpe_begin(tally_bpe_workspace *j, size_t n)
{
    j->count = 0;
    if (n <= j->capacity) return TALLY_OK;
    if (n >= none)
        return TALLY_FAIL(FORMAT, "a word of %zu bytes, expected less than 4 GB", n);
    size_t capacity = n < 64 ? 64 : n;
    uint32_t *all = malloc(3 * capacity * sizeof *all);
    if (!all) return TALLY_FAIL(MEMORY, "no memory for a word of %zu bytes", n);
    free(j->token);
    j->token = all;
    j->next = all + capacity;
    j->before = all + 2 * capacity;
    j->capacity = capacity;
    return TALLY_OK;
}

/* Queues the token at i and its successor if they form a known pair. */
static tally_status push_candidate(const tally_bpe *b, tally_bpe_workspace *j,
                                   uint32_t i)
{
    uint32_t next = i == none ? none : j->next[i];

    if (next == none) return TALLY_OK;
    size_t pair = tally_hash_map_find(&b->pairs, key_of(j->token[i], j->token[next]));
    return pair == b->pairs.count
               ? TALLY_OK
               : tally_heap_push(&j->queue, (tally_heap_entry){pair, i});
}

/* Whether a queued merge still matches the tokens at its position. */
static bool is_current(const tally_bpe *b, const tally_bpe_workspace *j,
                       tally_heap_entry entry)
{
    uint32_t i = (uint32_t)entry.second, next = j->next[i];

    return j->token[i] != none && next != none &&
           key_of(j->token[i], j->token[next]) == b->pairs.key[entry.first];
}

static void merge(const tally_bpe *b, tally_bpe_workspace *j, tally_heap_entry entry)
{
    uint32_t i = (uint32_t)entry.second, removed = j->next[i], next = j->next[removed];

    j->token[i] = b->joined[entry.first];
    j->token[removed] = none;
    j->next[i] = next;
    if (next != none) j->before[next] = i;
}

tally_status tally_bpe_merge(const tally_bpe *b, tally_bpe_workspace *j)
{
    const size_t n = j->count;
    tally_heap_entry entry;

    for (uint32_t i = 0; i < n; i++) {
        j->next[i] = i + 1 < n ? i + 1 : none;
        j->before[i] = i ? i - 1 : none;
    }
    for (uint32_t i = 0; i < n; i++)
        TALLY_TRY(push_candidate(b, j, i));
    while (tally_heap_pop(&j->queue, &entry)) {
        uint32_t i = (uint32_t)entry.second;

        if (!is_current(b, j, entry)) continue;
        merge(b, j, entry);
        TALLY_TRY(push_candidate(b, j, j->before[i]));
        TALLY_TRY(push_candidate(b, j, i));
    }
    j->count = 0;
    for (uint32_t i = 0; n && i != none; i = j->next[i])
        j->token[j->count++] = j->token[i];
    return TALLY_OK;
}

void tally_bpe_workspace_close(tally_bpe_workspace *j)
{
    free(j->token);
    tally_heap_close(&j->queue);
    *j = (tally_bpe_workspace){0};
}

void tally_bpe_close(tally_bpe *b)
{
    tally_hash_map_close(&b->pairs);
    free(b->joined);
    *b = (tally_bpe){0};
}
