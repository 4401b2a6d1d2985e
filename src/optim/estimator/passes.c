/* passes.c — passes over samples, for estimators that build on earlier gradients. */

#include "optim/estimator/passes.h"

#include "data/compare.h"
#include "data/source.h"
#include "model/buffers.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* ---- the samples of a rank ---- */

tally_status estimator_shard_open(tally_estimator *e)
{
    const tally_sampler *p = e->sampler;
    const size_t length = e->of->layout.length;
    estimator_shard *own = e->inner = calloc(1, sizeof *own);

    if (!own)
        return TALLY_FAIL(MEMORY, "no memory for estimator %s", e->ops->about.name);
    if (!p)
        return TALLY_FAIL(UNSUPPORTED,
                          "estimator %s needs a data set, and the objective has none",
                          e->ops->about.name);
    own->count = (size_t)tally_sampler_share(p, TALLY_TRAIN, e->rank);
    own->most = (size_t)tally_sampler_share(p, TALLY_TRAIN, 0);
    own->weight = 1 / (double)p->train_count;
    own->rows = tally_arena_allocate(&own->memory, own->count, sizeof *own->rows);
    own->buffers =
        tally_arena_allocate(&own->memory, e->of->kept.length, sizeof *own->buffers);
    own->correction =
        tally_arena_allocate(&own->memory, length, sizeof *own->correction);
    TALLY_TRY(tally_arena_check(&own->memory, "%zu samples and %zu weights", own->count,
                                length));
    tally_sampler_rows(p, TALLY_TRAIN, e->rank, 0, own->count, own->rows);
    qsort(own->rows, own->count, sizeof *own->rows, tally_compare_uint64);
    return TALLY_OK;
}

void estimator_shard_close(tally_estimator *e)
{
    estimator_shard *own = e->inner;

    if (own) tally_arena_free(&own->memory);
    free(own);
}

size_t estimator_shard_find(const estimator_shard *own, uint64_t row)
{
    const uint64_t *found =
        bsearch(&row, own->rows, own->count, sizeof row, tally_compare_uint64);

    assert(found);
    return (size_t)(found - own->rows);
}

tally_samples estimator_shard_samples(const estimator_shard *own, tally_samples s)
{
    s.rows = own->rows;
    s.count = own->count;
    s.weight = own->weight;
    s.most = own->most;
    return s;
}

double estimator_period(const tally_estimator *e, uint64_t step, uint64_t epochs)
{
    uint64_t period = step / tally_sampler_steps(e->sampler) / epochs;

    return (double)period + 1;
}

/* ---- passes ---- */

tally_status estimator_shard_gradient(const tally_estimator *e, const tally_real *at,
                                      tally_samples s, tally_real *g)
{
    const estimator_shard *own = e->inner;
    tally_score unused = {0};

    tally_buffers_save(e->of, own->buffers);
    TALLY_TRY(e->of->ops->gradient(e->of, at, s, g, (tally_listener){0}, &unused));
    tally_buffers_restore(e->of, own->buffers);
    return TALLY_OK;
}

/* A gradient in progress; [0, low) still lacks the correction. */
typedef struct passage {
    const tally_real *correction;
    tally_real *kept, *g;
    size_t low;
    tally_listener listener;
} passage;

static void finish_down_to(passage *p, size_t first)
{
    for (size_t i = first; p->correction && i < p->low; i++)
        p->g[i] += p->correction[i];
    if (p->kept && first < p->low)
        memcpy(p->kept + first, p->g + first, (p->low - first) * sizeof *p->g);
    if (first < p->low) p->low = first;
}

static tally_status ready(void *context, tally_span s)
{
    passage *p = context;

    finish_down_to(p, s.first);
    return p->listener.ready ? p->listener.ready(p->listener.context, s) : TALLY_OK;
}

/* Whatever the objective has not reported as ready is finished at the end. */
tally_status estimator_last_pass(const tally_estimator *e, const tally_real *at,
                                 tally_samples s, const tally_real *correction,
                                 tally_real *kept, tally_real *g, tally_listener l,
                                 tally_score *score)
{
    passage p = {correction, kept, g, e->of->layout.length, l};

    TALLY_TRY(
        e->of->ops->gradient(e->of, at, s, g, (tally_listener){ready, &p}, score));
    finish_down_to(&p, 0);
    return TALLY_OK;
}
