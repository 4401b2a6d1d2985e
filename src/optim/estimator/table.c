/* table.c — a table of the last gradient of every sample, for SAG and SAGA.
 *
 *     table[i] <- grad f(at; sample i)        for the samples i of a step
 *
 * Each rank stores the gradients of its own samples, which no other rank draws, and
 * their sum / n.  The ranks' parts add up, so the table needs no communication.  State:
 * one vector per sample. */

#include "optim/estimator/table.h"

#include "optim/estimator/passes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { TABLE, MEAN, FILLED };

const tally_slot estimator_table_slots[] = {
    {"table",  TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"mean",   TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"filled", TALLY_SHARED,  TALLY_ONCE       },
    TALLY_END
};

typedef struct inner {
    estimator_shard own;
    tally_real *fresh, *sum; /* owned: one sample's gradient; the changes of a step */
} inner;

static tally_status allocate(tally_estimator *e, inner *x)
{
    size_t length = e->of->layout.length, rows = x->own.count;
    const char *name = e->ops->about.name;

    x->fresh = tally_allocate(length, sizeof *x->fresh);
    x->sum = tally_allocate(length, sizeof *x->sum);
    if (!x->fresh || !x->sum)
        return TALLY_FAIL(MEMORY, "no memory for %zu weights", length);
    if (rows <= SIZE_MAX / 64 / length &&
        !tally_state_resize(&e->state, TABLE, rows * length))
        return TALLY_OK;
    return TALLY_FAIL(MEMORY,
                      "estimator %s stores a gradient of %zu weights for each of %zu "
                      "samples, %.3g GB, which does not fit in memory: use more "
                      "ranks, or estimator svrg, which needs two vectors",
                      name, length, rows,
                      1e-9 * (double)rows * (double)length * (double)sizeof *x->sum);
}

tally_status estimator_table_open(tally_estimator *e)
{
    inner *x = e->inner = calloc(1, sizeof *x);

    if (!x) return TALLY_FAIL(MEMORY, "no memory for a table of gradients");
    if (e->of->kept.length > 0)
        return TALLY_FAIL(
            UNSUPPORTED,
            "estimator %s needs per-sample gradients, but the model has "
            "%s, which depends on the whole batch: choose a model without "
            "it, or estimator svrg",
            e->ops->about.name, e->of->kept.tensors[0].name);
    TALLY_TRY(estimator_shard_open(&x->own, e));
    return allocate(e, x);
}

void estimator_table_close(tally_estimator *e)
{
    inner *x = e->inner;

    if (!x) return;
    estimator_shard_close(&x->own);
    free(x->fresh);
    free(x->sum);
    free(x);
}

static tally_real *find(tally_estimator *e, uint64_t row)
{
    const estimator_shard *own = &((inner *)e->inner)->own;
    size_t low = 0, high = own->count;

    while (high - low > 1) {
        size_t middle = low + (high - low) / 2;

        if (own->rows[middle] <= row)
            low = middle;
        else
            high = middle;
    }
    assert(own->count > 0 && own->rows[low] == row);
    return (tally_real *)e->state.at[TABLE] + low * e->of->layout.length;
}

/* sum <- sum + grad f(at; row) - table[row];  table[row] <- grad f(at; row) */
static tally_status update_one(tally_estimator *e, const tally_real *at,
                               tally_samples row, tally_score *score)
{
    inner *x = e->inner;
    const tally_real *restrict fresh = x->fresh;
    tally_real *restrict old = find(e, *row.rows), *restrict sum = x->sum;

    TALLY_TRY(
        e->of->ops->gradient(e->of, at, row, x->fresh, (tally_listener){0}, score));
    for (size_t i = 0; i < e->of->layout.length; i++) {
        sum[i] += fresh[i] - old[i];
        old[i] = fresh[i];
    }
    return TALLY_OK;
}

/* One sample at a time, so ranks may have different batch sizes. */
static tally_status update_all(tally_estimator *e, const tally_real *at,
                               tally_samples s, tally_score *score)
{
    tally_samples row = s;

    row.count = row.most = 1;
    row.weight = 1;
    row.peers = NULL;
    memset(((inner *)e->inner)->sum, 0, e->of->layout.length * sizeof(tally_real));
    for (size_t i = 0; i < s.count; i++) {
        row.rows = s.rows + i;
        TALLY_TRY(update_one(e, at, row, score));
    }
    return TALLY_OK;
}

static tally_status fill(tally_estimator *e, const tally_real *at, tally_samples s)
{
    inner *x = e->inner;
    double *filled = e->state.at[FILLED];
    tally_real *mean = e->state.at[MEAN];
    tally_score unused = {0};

    if (*filled > 0) return TALLY_OK;
    *filled = 1;
    TALLY_TRY(update_all(e, at, estimator_shard_samples(&x->own, s), &unused));
    for (size_t i = 0; i < e->of->layout.length; i++)
        mean[i] = (tally_real)x->own.weight * x->sum[i];
    return TALLY_OK;
}

tally_status estimator_table_update(tally_estimator *e, const tally_real *at,
                                    tally_samples s, estimator_change *change,
                                    tally_score *score)
{
    const inner *x = e->inner;
    double own = (double)x->own.count * x->own.weight;

    TALLY_TRY(fill(e, at, s));
    TALLY_TRY(update_all(e, at, s, score));
    *change = (estimator_change){
        .sum = x->sum,
        .mean = e->state.at[MEAN],
        .one = (tally_real)x->own.weight,
        .part = s.count ? (tally_real)(own / (double)s.count) : 0,
    };
    return TALLY_OK;
}
