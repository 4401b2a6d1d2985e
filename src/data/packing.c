/* packing.c — packs examples of any length into micro-batches of tokens.
 *
 * Examples keep their order and are never split or padded.  A request takes as few
 * micro-batches as fit, and the largest of them is as small as possible.
 *
 *     weight of a token = weight of an example * examples / counted tokens
 *
 * Both counts are summed over the peers, so the loss is the mean over the counted tokens
 * of the global batch, however ranks and micro-batches divide it. */

#include "data/packing.h"

#include "base/scalar.h"

#include <assert.h>

enum {
    /* Enough rows to amortize a pass over the weights in each matrix multiplication;
     * more would only take more memory for activations. */
    MICRO_BATCH = 512,
    LEVELS = 14 /* micro-batch counts that one sum over the peers can tell apart */
};

size_t tally_packing_capacity(const tally_sequences *q, size_t batch)
{
    const size_t longest = q->longest - 1;
    const size_t wanted = q->micro_batch ? q->micro_batch : MICRO_BATCH;

    if (wanted <= longest) return longest;
    return batch <= wanted / longest ? batch * longest : wanted;
}

static size_t rows_of(const tally_packing *p, const tally_source *source,
                      tally_samples s, size_t i)
{
    if (p->start) return p->start[i + 1] - p->start[i];
    assert(s.rows);
    return tally_sequence_at(source, s.split, s.rows[i]).count - 1;
}

/* The end of the micro-batch that starts at example `first`. */
static size_t part_end(const tally_packing *p, const tally_source *source,
                       tally_samples s, size_t first, size_t limit)
{
    size_t end = first;

    for (size_t used = 0; end < s.count; end++) {
        used += rows_of(p, source, s, end);
        if (used > limit) break;
    }
    return end;
}

static size_t count_parts(const tally_packing *p, const tally_source *source,
                          tally_samples s, size_t limit)
{
    size_t parts = 0;

    for (size_t i = 0; i < s.count; i = part_end(p, source, s, i, limit))
        parts++;
    return parts;
}

/* Fills rows and parts, and lowers the limit as far as those parts allow. */
static void divide(tally_packing *p, const tally_source *source, tally_samples s,
                   size_t parts)
{
    size_t low = 0;

    p->parts = tally_max(count_parts(p, source, s, p->limit), parts);
    for (size_t i = 0; i < s.count; i++) {
        p->rows += rows_of(p, source, s, i);
        low = tally_max(low, rows_of(p, source, s, i));
    }
    while (low < p->limit) {
        const size_t middle = low + (p->limit - low) / 2;

        if (count_parts(p, source, s, middle) <= p->parts)
            p->limit = middle;
        else
            low = middle + 1;
    }
}

/* total <- its sum over the peers; *parts <- its maximum.  Peers only sum, so each rank
 * reports for a range of counts whether it exceeds them. */
static tally_status agree(const tally_peers *peers, double total[2], size_t *parts)
{
    const size_t own = *parts;
    const double local[2] = {total[0], total[1]};
    size_t level = LEVELS;

    for (*parts = 0; level == LEVELS; *parts += level) {
        double v[2 + LEVELS] = {local[0], local[1]};

        for (size_t k = 0; k < LEVELS; k++)
            v[2 + k] = own > *parts + k;
        TALLY_TRY(peers->sum(peers->context, v, 2 + LEVELS));
        total[0] = v[0];
        total[1] = v[1];
        for (level = 0; level < LEVELS && v[2 + level] > 0;)
            level++;
    }
    return TALLY_OK;
}

tally_status tally_packing_plan(tally_packing *p, const tally_source *source,
                                tally_samples s, size_t capacity, size_t parts)
{
    TALLY_TRY(tally_sequences_check(source, s.split, s.rows, s.count));
    *p = (tally_packing){.limit = capacity,
                         .counted =
                             tally_sequences_counted(source, s.split, s.rows, s.count)};
    divide(p, source, s, parts);
    double total[2] = {(double)s.count, (double)p->counted};

    if (s.peers) TALLY_TRY(agree(s.peers, total, &p->parts));
    p->weight = total[1] > 0 ? s.weight * total[0] / total[1] : 0;
    return TALLY_OK;
}

void tally_packing_plan_texts(tally_packing *p, const size_t *start, size_t count,
                              size_t capacity, size_t parts)
{
    *p = (tally_packing){.limit = capacity, .counted = count, .start = start};
    divide(p, NULL, (tally_samples){.count = count}, parts);
}

tally_span tally_packing_part(tally_packing *p, const tally_source *source,
                              tally_samples s, size_t index)
{
    size_t first = 0;

    if (index < p->next_part) p->next_part = p->next_example = 0;
    for (; p->next_part <= index; p->next_part++) {
        first = p->next_example;
        p->next_example = part_end(p, source, s, first, p->limit);
    }
    return (tally_span){first, p->next_example - first};
}
