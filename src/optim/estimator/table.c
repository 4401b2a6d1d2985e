/* table.c — a table of the last gradient of every sample, for SAG and SAGA.
 *
 *     table[i] <- grad f(at; sample i)        for the samples i of a step
 *
 * Each rank stores the gradients of its own samples, which no other rank draws, and
 * their sum / n.  The ranks' parts add up, so the table needs no communication.  State:
 * one vector per sample.  A run that resumes on other ranks, or without a rank's file,
 * fills the table again.
 * Unlike in the papers, whole gradients are stored for linear models too. */

#include "optim/estimator/table.h"

#include "base/digits.h"
#include "base/status.h"
#include "optim/estimator/passes.h"

#include <string.h>

enum { TABLE, MEAN, FILLED };

const tally_slot estimator_table_slots[] = {
    {"table",  TALLY_PRIVATE, TALLY_OWN_LENGTH },
    {"mean",   TALLY_PRIVATE, TALLY_EACH_WEIGHT},
    {"filled", TALLY_SHARED,  TALLY_ONCE       },
    TALLY_END
};

static tally_status allocate(tally_estimator *e, estimator_shard *own)
{
    size_t length = e->of->layout.length, rows = own->count;
    const char *name = e->ops->about.name;

    own->fresh = tally_arena_allocate(&own->memory, length, sizeof *own->fresh);
    TALLY_TRY(tally_arena_check(&own->memory, "%zu weights", length));
    if (rows <= SIZE_MAX / 64 / length &&
        !tally_state_resize(&e->state, TABLE, rows * length))
        return TALLY_OK;
    return TALLY_FAIL_BECAUSE(
        MEMORY, NAMED_LIMIT,
        "estimator %s stores a gradient of %zu weights for each of %zu "
        "samples, %s GB, which does not fit in memory: use more "
        "ranks, or estimator svrg, which needs two vectors",
        name, length, rows,
        TALLY_DIGITS(1e-9 * (double)rows * (double)length * (double)sizeof(tally_real),
                     3));
}

tally_status estimator_table_open(tally_estimator *e)
{
    if (e->of->kept.length > 0)
        return TALLY_FAIL(
            UNSUPPORTED,
            "estimator %s needs per-sample gradients, but the model has "
            "%s, which depends on the whole batch: choose a model without "
            "it, or estimator svrg",
            e->ops->about.name, e->of->kept.tensors[0].name);
    TALLY_TRY(estimator_shard_open(e));
    return allocate(e, e->inner);
}

/* correction += grad f(at; row) - table[row];  table[row] <- grad f(at; row) */
static tally_status update_one(tally_estimator *e, const tally_real *at,
                               tally_samples row, tally_score *score)
{
    const estimator_shard *own = e->inner;
    const tally_real *restrict fresh = own->fresh;
    tally_real *table = e->state.at[TABLE], *restrict sum = own->correction;
    tally_real *restrict old =
        table + estimator_shard_find(own, *row.rows) * e->of->layout.length;

    TALLY_TRY(
        e->of->ops->gradient(e->of, at, row, own->fresh, (tally_listener){0}, score));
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
    memset(((estimator_shard *)e->inner)->correction, 0,
           e->of->layout.length * sizeof(tally_real));
    for (size_t i = 0; i < s.count; i++) {
        row.rows = s.rows + i;
        TALLY_TRY(update_one(e, at, row, score));
    }
    return TALLY_OK;
}

static tally_status fill(tally_estimator *e, const tally_real *at, tally_samples s)
{
    const estimator_shard *own = e->inner;
    double *filled = e->state.at[FILLED];
    tally_real *mean = e->state.at[MEAN];
    tally_score unused = {0};

    if (*filled > 0) return TALLY_OK;
    *filled = 1;
    TALLY_TRY(update_all(e, at, estimator_shard_samples(own, s), &unused));
    for (size_t i = 0; i < e->of->layout.length; i++)
        mean[i] = (tally_real)own->weight * own->correction[i];
    return TALLY_OK;
}

tally_status estimator_table_update(tally_estimator *e, const tally_real *at,
                                    tally_samples s, estimator_change *change,
                                    tally_score *score)
{
    const estimator_shard *own = e->inner;
    double share = (double)own->count * own->weight;

    TALLY_TRY(fill(e, at, s));
    TALLY_TRY(update_all(e, at, s, score));
    *change = (estimator_change){
        .sum = own->correction,
        .mean = e->state.at[MEAN],
        .one = (tally_real)own->weight,
        .part = s.count ? (tally_real)(share / (double)s.count) : 0,
    };
    return TALLY_OK;
}
