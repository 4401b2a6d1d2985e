/* batch_size.c — the rows that samples become in a network, for cost models. */

#include "model/cost/batch_size.h"

#include "base/scalar.h"

#include <math.h>

enum {
    MAX_AVERAGED = 4096
}; /* examples, evenly spaced, that stand for the training set */

static size_t rounded(double x)
{
    return (size_t)llround(x);
}

tally_batch_size tally_batch_size_of(const tally_batch *batch)
{
    const size_t rows = batch->samples.count;
    double squares = 0; /* n^2 = 1 + 3 + ... + (2 n - 1) */
    size_t examples = 0;

    if (!batch->position || !rows) return (tally_batch_size){rows, rows, rows, 0};
    for (size_t i = 0; i < rows; i++) {
        squares += 2 * (double)batch->position[i] + 1;
        examples += batch->position[i] < 1;
    }
    return (tally_batch_size){examples, rows, batch->counted,
                              rounded(squares / (double)rows)};
}

/* A text that cannot be fetched counts in full; loading it reports the error. */
static void add_example(const tally_loader *l, tally_split split, uint64_t row,
                        tally_token_sums *sum)
{
    const tally_source *s = l->source;
    size_t rows = s->features, counted = 1;

    if (l->sequences) {
        rows = tally_sequence_at(s, split, row).count - 1;
        counted = tally_sequences_counted(s, split, &row, 1);
    } else if (!s->ops->fetch(s, tally_stored_split(s, split), &row, 1, l->x,
                              l->label)) {
        rows = tally_padded_length(l->x, s->features);
    }
    sum->rows += (double)rows;
    sum->counted += (double)counted;
    sum->squares += (double)rows * (double)rows;
}

tally_batch_size tally_request_size(const tally_loader *l, tally_samples s)
{
    if (!l->position || !s.count)
        return (tally_batch_size){s.count, s.count, s.count, 0};
    const uint64_t all = l->source->train_count;
    const tally_token_sums *known = s.rows ? NULL : tally_token_sums_of(l->source);
    const size_t n = s.rows ? s.count : known ? all : tally_min(all, MAX_AVERAGED);
    tally_token_sums sum = known ? *known : (tally_token_sums){0};

    if (n == 0) return (tally_batch_size){0};
    for (size_t i = 0; !known && i < n; i++)
        add_example(l, s.rows ? s.split : TALLY_TRAIN, s.rows ? s.rows[i] : i * all / n,
                    &sum);
    const double scale = (double)s.count / (double)n;

    return (tally_batch_size){s.count, rounded(scale * sum.rows),
                              rounded(scale * sum.counted),
                              rounded(sum.squares / sum.rows)};
}
