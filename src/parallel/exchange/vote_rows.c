/* vote_rows.c — the vote on the used rows of an embedding table.
 *
 * A voter sends only its nonzero rows, in two bits per value and without error feedback, as for
 * sparse input (parallel/rows/reduce.c).  A row that nobody sends does not move. */

#include "parallel/exchange/vote_rows.h"

#include "kernels/bits/bits.h"

#include <string.h>

tally_status vote_rows_open(vote_rows *t, tally_exchange *x, const tally_sizes *weights,
                            bool wants_hosts)
{
    const tally_tensor *table = x->layout->tensors;

    if (x->layout->count == 0 || !strstr(table->name, "embed") ||
        table->dimensions != 2)
        return TALLY_OK;
    const size_t length = table->span.count / 64 * 64;

    while (t->buckets < x->plan_count && x->plan[t->buckets].first < length)
        t->buckets++;
    x->certainty = TALLY_AT_MOST;
    return used_rows_open(&t->rows, x->comm,
                          (row_reduce_options){x->channel, table->shape[1], weights,
                                               .wants_host_sums = wants_hosts},
                          length);
}

tally_status vote_rows_start(vote_rows *t, size_t k, tally_real *values)
{
    if (k >= t->buckets || ++t->started < t->buckets) return TALLY_OK;
    return used_rows_start(&t->rows, values);
}

tally_status vote_rows_finish(vote_rows *t, size_t k, uint64_t *bits, uint64_t *live)
{
    if (k >= t->buckets || t->started == 0) return TALLY_OK;
    if (t->started < t->buckets)
        return TALLY_FAIL(
            OPTION,
            "exchange vote: table=rows needs all %zu buckets of the table at once, but got %zu",
            t->buckets, t->started);
    t->started = 0;
    TALLY_TRY(used_rows_finish(&t->rows));
    tally_bits_pack_masked(t->rows.matrix, (tally_span){0, t->rows.length}, bits, live);
    return TALLY_OK;
}
