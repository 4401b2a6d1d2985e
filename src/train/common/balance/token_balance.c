/* token_balance.c — divides the texts of a global batch so that ranks get similar numbers of tokens.
 *
 *     for each text, longest first:
 *         give it to the replica with the largest   (target - tokens so far) / free places
 *
 * A replica keeps its number of texts, and its target is that many times the mean length.  Each
 * computes the same assignment from the seed and the step, without a message.  Texts move only
 * within groups of at most 64 replicas, which bounds that work. */

#include "train/common/balance/token_balance.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "data/labeled/padded.h"
#include "data/sequences.h"
#include "data/source.h"

enum { MAX_GROUP = 64 };

typedef struct sized_text {
    uint64_t row, tokens;
} sized_text;

typedef struct replica_load {
    size_t places;  /* that are free */
    double missing; /* tokens */
} replica_load;

bool token_balance_suits(const tally_source *source)
{
    return source->ops &&
           (tally_sequences_of(source) ||
            (tally_source_is_padded(source) &&
             tally_provides(&source->ops->about, NULL, "labeled_texts")));
}

static tally_span find_group(size_t replica, size_t replicas)
{
    const int groups = (int)tally_divide_up(replicas, MAX_GROUP);
    tally_span group = {0};

    for (int k = 0; replica >= group.first + group.count; k++)
        group = tally_shard(replicas, k, groups);
    return group;
}

tally_status token_balance_open(token_balance *b, uint64_t max_share,
                                tally_arena *memory)
{
    b->group = find_group((size_t)b->replica, (size_t)b->sampler->size);
    const size_t count = tally_min(b->shares ? max_share : max_share * b->group.count,
                                   b->sampler->train_count);

    b->rows = tally_arena_allocate(memory, count, sizeof *b->rows);
    b->texts = tally_arena_allocate(memory, 2 * count, sizeof *b->texts);
    if (!tally_sequences_of(b->source)) {
        b->lengths =
            tally_arena_allocate(memory, b->source->train_count, sizeof *b->lengths);
        b->padded =
            tally_arena_allocate(memory, b->source->features, sizeof *b->padded);
    }
    return tally_arena_check(memory, "the lengths of %zu texts", count);
}

/* A text that cannot be read fails the rank that gets it. */
static uint64_t count_tokens(token_balance *b, uint64_t row)
{
    const tally_source *s = b->source;
    int32_t label;

    if (!b->lengths) return tally_sequence_at(s, TALLY_TRAIN, row).count - 1;
    if (!b->lengths[row] &&
        s->ops->fetch(s, TALLY_TRAIN, &row, 1, b->padded, &label) == TALLY_OK)
        b->lengths[row] = (uint32_t)tally_padded_length(b->padded, s->features);
    return b->lengths[row];
}

/* Longest first, by a stable radix sort; qsort would allocate.  Uses 2 count elements of texts. */
static const sized_text *sort_texts(sized_text *texts, size_t count)
{
    sized_text *from = texts, *to = texts + count;
    uint64_t bits = 0;

    for (size_t i = 0; i < count; i++)
        bits |= texts[i].tokens;
    for (unsigned shift = 0; bits; shift += 8, bits >>= 8) {
        size_t next[UINT8_MAX + 2] = {0};
        sized_text *sorted = to;

        for (size_t i = 0; i < count; i++)
            next[(~from[i].tokens >> shift & UINT8_MAX) + 1]++;
        for (size_t digit = 1; digit <= UINT8_MAX; digit++)
            next[digit] += next[digit - 1];
        for (size_t i = 0; i < count; i++)
            to[next[~from[i].tokens >> shift & UINT8_MAX]++] = from[i];
        to = from;
        from = sorted;
    }
    return from;
}

/* Fills b->texts and the loads of the group, and returns the number of texts. */
static size_t list_texts(token_balance *b, uint64_t step, replica_load *loads)
{
    const uint64_t global = tally_sampler_global(b->sampler, step);
    size_t count = 0;
    double tokens = 0;

    for (size_t k = 0; k < b->group.count; k++) {
        const int replica = (int)(b->group.first + k);
        const tally_span own = b->shares
                                   ? batch_shares_span(b->shares, global, replica)
                                   : tally_shard(global, replica, b->sampler->size);

        tally_sampler_span(b->sampler, step, own, b->rows + count);
        loads[k].places = own.count;
        count += own.count;
    }
    for (size_t i = 0; i < count; i++) {
        b->texts[i] = (sized_text){b->rows[i], count_tokens(b, b->rows[i])};
        tokens += (double)b->texts[i].tokens;
    }
    for (size_t k = 0; count && k < b->group.count; k++)
        loads[k].missing = tokens * (double)loads[k].places / (double)count;
    return count;
}

/* Chooses the replica for a text.  Among equal ones it takes the first from `start` on, so that
 * none always gets the longest text. */
static size_t choose_replica(const replica_load *loads, size_t count, size_t start)
{
    size_t best = start;

    for (size_t i = start + 1; i < start + count; i++) {
        const size_t k = i < count ? i : i - count;
        const replica_load *a = &loads[k], *b = &loads[best];

        if (a->places && (!b->places || a->missing * (double)b->places >
                                            b->missing * (double)a->places))
            best = k;
    }
    return best;
}

void token_balance_rows(token_balance *b, uint64_t step, uint64_t *rows)
{
    replica_load loads[MAX_GROUP] = {0};
    const size_t count = list_texts(b, step, loads);
    const sized_text *texts = sort_texts(b->texts, count);

    for (size_t i = 0; i < count; i++) {
        const size_t k = choose_replica(loads, b->group.count, step % b->group.count);

        loads[k].places--;
        loads[k].missing -= (double)texts[i].tokens;
        if (b->group.first + k == (size_t)b->replica) *rows++ = texts[i].row;
    }
}
