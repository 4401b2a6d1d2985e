/* wrapper.c — objectives that wrap another one and share its weights and buffers. */

#include "optim/wrapper.h"

tally_objective wrapper_of(const tally_objective *of, const tally_objective_ops *ops,
                           void *inner)
{
    tally_objective f = *of;

    f.ops = ops;
    f.inner = inner;
    return f;
}

void wrapper_release(tally_objective *f)
{
    f->layout = f->kept = (tally_layout){0};
    f->buffers = NULL;
}

static tally_objective *wrapped(const tally_objective *f)
{
    return *(tally_objective *const *)f->inner;
}

tally_status wrapper_init(tally_objective *f, uint64_t seed, tally_real *w)
{
    return wrapped(f)->ops->init ? wrapped(f)->ops->init(wrapped(f), seed, w)
                                 : TALLY_OK;
}

tally_status wrapper_fetch(tally_objective *f, tally_samples s)
{
    return wrapped(f)->ops->fetch ? wrapped(f)->ops->fetch(wrapped(f), s) : TALLY_OK;
}

tally_status wrapper_value(tally_objective *f, const tally_real *w, tally_samples s,
                           tally_score *score)
{
    return wrapped(f)->ops->value(wrapped(f), w, s, score);
}

tally_cost wrapper_cost(const tally_objective *f, tally_samples s)
{
    return wrapped(f)->ops->cost ? wrapped(f)->ops->cost(wrapped(f), s)
                                 : (tally_cost){0};
}
