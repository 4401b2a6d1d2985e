/* median.c — coordinate-wise median of the ranks' vectors, times the number of ranks.
 *
 *     g_i <- n median(g_0,i, ..., g_n-1,i)    (each g_r carries its share's weight 1/n)
 *
 * Yin et al. 2018, arXiv:1803.01498.  Sharded: 2(n-1)/n of the vector sent.  Even n:
 * the mean of the two in the middle. */

#include "parallel/exchange/exchange.h"

#include <stdlib.h>

typedef struct medians {
    tally_sharded *sharded; /* owned: one per span */
    tally_real *column;     /* owned: one coordinate from every rank */
} medians;

static int compare(const void *a, const void *b)
{
    tally_real x = *(const tally_real *)a, y = *(const tally_real *)b;

    return (x > y) - (x < y);
}

/* ballots[r] is rank r's part of this rank's shard; the result may alias our own. */
static tally_status take_median(void *context, const void *const *ballots, size_t first,
                                size_t units, void *result)
{
    const tally_exchange *x = context;
    const medians *m = x->inner;
    size_t n = (size_t)x->comm->size;
    tally_real *median = result;

    (void)first;
    for (size_t i = 0; i < units; i++) {
        for (size_t r = 0; r < n; r++)
            m->column[r] = ((const tally_real *)ballots[r])[i];
        qsort(m->column, n, sizeof *m->column, compare);
        median[i] = (tally_real)n * (m->column[n / 2] + m->column[(n - 1) / 2]) / 2;
    }
    return TALLY_OK;
}

static tally_status open(tally_exchange *x)
{
    medians *m = calloc(1, sizeof *m);

    x->inner = m;
    if (!m) return TALLY_FAIL(MEMORY, "no memory for the medians");
    m->sharded = calloc(x->plan_count, sizeof *m->sharded);
    m->column = calloc((size_t)x->comm->size, sizeof *m->column);
    if (!m->sharded || !m->column)
        return TALLY_FAIL(MEMORY, "no memory for %zu medians", x->plan_count);
    for (size_t k = 0; k < x->plan_count; k++)
        TALLY_TRY(tally_sharded_open(&m->sharded[k], x->comm, x->channel, (int)k,
                                     sizeof(tally_real), sizeof(tally_real),
                                     x->plan[k].count, take_median, x));
    return TALLY_OK;
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    const medians *m = x->inner;
    tally_real *values = v.values + x->plan[k].first;

    (void)step;
    return tally_sharded_start(&m->sharded[k], values, values, x->plan[k].count);
}

/* A view points at coordinate 0 of the vector, the sharded collective at the span's. */
static tally_status finish(tally_exchange *x, size_t k, tally_view *agreed)
{
    const medians *m = x->inner;

    TALLY_TRY(tally_sharded_wait(&m->sharded[k]));
    agreed->values = (tally_real *)(void *)m->sharded[k].to - x->plan[k].first;
    return TALLY_OK;
}

static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    tally_billed of = {bill, x->plan[k], NULL};

    (void)step;
    tally_sharded_tell(tally_group_all(x->comm), of.span.count, sizeof(tally_real),
                       sizeof(tally_real), tally_bill_values, &of);
}

static void close(tally_exchange *x)
{
    medians *m = x->inner;

    if (!m) return;
    for (size_t k = 0; m->sharded && k < x->plan_count; k++)
        tally_sharded_close(&m->sharded[k]);
    free(m->sharded);
    free(m->column);
    free(m);
}

const tally_exchange_ops tally_exchange_median = {
    .about = {.name = "median",
              .brief = "coordinate-wise median of the ranks' vectors",
              .paper = "Yin et al. 2018, arXiv:1803.01498"},
    .bytes = "4 (d - s) + 4 (n - 1) s, s = values of the rank's shard",
    .form = TALLY_NUMBERS,
    .open = open,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
};
