/* bpe.c — byte pair encoding: the pairs that were learned, applied to a piece of text.
 *
 *     each byte is a token; while some neighbours are a known pair,
 *     those that were learned first become one token, from left to right
 *
 * Sennrich, Haddow and Birch, Neural Machine Translation of Rare Words with Subword Units,
 * 2016, arXiv:1508.07909, on bytes as Radford et al. have it, 2019.
 * n log n steps for n bytes: a piece may be as long as a file. */

#include "data/text/bpe.h"

#include <stdlib.h>

static const uint32_t nothing = UINT32_MAX; /* no neighbour; no token any more */

static uint64_t key_of(uint32_t left, uint32_t right)
{
    return (uint64_t)left << 32 | right;
}

tally_status tally_bpe_add(tally_bpe *b, uint32_t left, uint32_t right, uint32_t joined)
{
    size_t at;

    if (b->pairs.count == b->room) {
        size_t room = b->room ? 2 * b->room : 1024;
        uint32_t *grown = realloc(b->joined, room * sizeof *grown);

        if (!grown) return TALLY_FAIL(MEMORY, "no memory for %zu merges", room);
        b->joined = grown;
        b->room = room;
    }
    TALLY_TRY(tally_hash_map_insert(&b->pairs, key_of(left, right), &at));
    b->joined[at] = joined;
    return TALLY_OK;
}

/* ---- a piece ---- */

static tally_status make_room(tally_bpe_workspace *j, size_t n)
{
    if (n <= j->room) return TALLY_OK;
    if (n >= nothing)
        return TALLY_FAIL(FORMAT, "a word of %zu bytes, expected less than 4 GB", n);
    size_t room = n < 64 ? 64 : n;
    uint32_t *all = malloc(3 * room * sizeof *all);
    if (!all) return TALLY_FAIL(MEMORY, "no memory for a word of %zu bytes", n);
    free(j->token);
    j->token = all;
    j->next = all + room;
    j->before = all + 2 * room;
    j->room = room;
    return TALLY_OK;
}

/* The token at i and the one behind it take their turn, if they are a pair. */
static tally_status propose(const tally_bpe *b, tally_bpe_workspace *j, uint32_t i)
{
    uint32_t next = i == nothing ? nothing : j->next[i];

    if (next == nothing) return TALLY_OK;
    size_t pair = tally_hash_map_find(&b->pairs, key_of(j->token[i], j->token[next]));
    return pair == b->pairs.count
               ? TALLY_OK
               : tally_heap_push(&j->turns, (tally_heap_entry){pair, i});
}

/* Whether they still are the pair that they were when it was proposed. */
static bool holds(const tally_bpe *b, const tally_bpe_workspace *j,
                  tally_heap_entry turn)
{
    uint32_t i = (uint32_t)turn.second, next = j->next[i];

    return j->token[i] != nothing && next != nothing &&
           key_of(j->token[i], j->token[next]) == b->pairs.key[turn.first];
}

static void join(const tally_bpe *b, tally_bpe_workspace *j, tally_heap_entry turn)
{
    uint32_t i = (uint32_t)turn.second, gone = j->next[i], next = j->next[gone];

    j->token[i] = b->joined[turn.first];
    j->token[gone] = nothing;
    j->next[i] = next;
    if (next != nothing) j->before[next] = i;
}

tally_status tally_bpe_merge(const tally_bpe *b, const char *piece, size_t n,
                             tally_bpe_workspace *j)
{
    tally_heap_entry turn;

    TALLY_TRY(make_room(j, n));
    for (uint32_t i = 0; i < n; i++) {
        j->token[i] = b->byte[(unsigned char)piece[i]];
        j->next[i] = i + 1 < n ? i + 1 : nothing;
        j->before[i] = i ? i - 1 : nothing;
    }
    for (uint32_t i = 0; i < n; i++)
        TALLY_TRY(propose(b, j, i));
    while (tally_heap_pop(&j->turns, &turn)) {
        uint32_t i = (uint32_t)turn.second;

        if (!holds(b, j, turn)) continue;
        join(b, j, turn);
        TALLY_TRY(propose(b, j, j->before[i]));
        TALLY_TRY(propose(b, j, i));
    }
    j->count = 0;
    for (uint32_t i = 0; n && i != nothing; i = j->next[i])
        j->token[j->count++] = j->token[i];
    return TALLY_OK;
}

void tally_bpe_workspace_close(tally_bpe_workspace *j)
{
    free(j->token);
    tally_heap_close(&j->turns);
    *j = (tally_bpe_workspace){0};
}

void tally_bpe_close(tally_bpe *b)
{
    tally_hash_map_close(&b->pairs);
    free(b->joined);
    *b = (tally_bpe){0};
}
