/* estimator.c — the family of estimators, and an objective whose gradient is estimated.
 *
 * The objective wraps another and forwards everything except the gradient to it. */

#include "optim/estimator/estimator.h"

#include "optim/wrapper.h"

#include <stddef.h>

static const tally_about *const members[] = {
#define ESTIMATOR(name) &tally_estimator_##name.about,
#include "optim/estimator/list.def"
#undef ESTIMATOR
    NULL};

const tally_family tally_estimator_family = {
    .name = "estimator",
    .flag = "--estimator",
    .brief = "gradient estimator",
    .members = members,
};

tally_status tally_register_estimator(const tally_estimator_ops *ops)
{
    if (!ops->gradient)
        return TALLY_FAIL(OPTION, "estimator %s lacks the callback gradient",
                          ops->about.name);
    return tally_family_register(&tally_estimator_family, &ops->about);
}

tally_status tally_estimator_open(tally_estimator *e, const char *spec,
                                  tally_objective *of)
{
    const tally_about *about;

    *e = (tally_estimator){.sampler = e->sampler,
                           .rank = e->rank,
                           .seed = e->seed,
                           .direct = e->direct,
                           .context = e->context,
                           .agrees = e->agrees,
                           .of = of};
    TALLY_TRY(tally_family_open(&tally_estimator_family, spec, &about, &e->options));
    e->ops = (const tally_estimator_ops *)about;
    e->traits = e->ops->traits;
    TALLY_TRY(tally_state_open(&e->state, about->slots, &of->layout));
    return e->ops->open ? e->ops->open(e) : TALLY_OK;
}

void tally_estimator_close(tally_estimator *e)
{
    if (!e->ops) return;
    if (e->ops->close) e->ops->close(e);
    tally_state_close(&e->state);
    tally_options_close(&e->ops->about, e->options);
    *e = (tally_estimator){0};
}

/* ---- the objective ---- */

/* f->inner is the address of the estimator's member `of`. */
static tally_estimator *estimator_of(const tally_objective *f)
{
    return (void *)((char *)f->inner - offsetof(tally_estimator, of));
}

static tally_status gradient(tally_objective *f, const tally_real *w, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    tally_estimator *e = estimator_of(f);

    if (!e->ops->gradient) return e->of->ops->gradient(e->of, w, s, g, l, score);
    return e->ops->gradient(e, w, s, g, l, score);
}

static tally_status along(tally_objective *f, const tally_real *w, tally_samples s,
                          const tally_real *v, tally_real *product, double *derivative)
{
    return product ? tally_hessian_product(estimator_of(f)->of, w, s, v, product)
                   : tally_slope_along(estimator_of(f)->of, w, s, v, derivative);
}

static const tally_objective_ops ops = {
    .name = "estimated",
    .init = wrapper_init,
    .gradient = gradient,
    .fetch = wrapper_fetch,
    .value = wrapper_value,
    .cost = wrapper_cost,
    .close = wrapper_release,
    .along = along,
};

void tally_estimate(tally_objective *f, tally_estimator *e)
{
    *f = wrapper_of(e->of, &ops, &e->of);
}
