/* forward.c — forward gradient: an estimate from forward-mode directional derivatives.
 *
 *     of=activity    dw <- sum over samples of c <u, dy/dw>,  c the derivative of a
 *                    sample's loss as the outputs y of all layers move along u
 *                    (model/activity_perturbation.c)
 *     of=weight      g <- mean over directions u of <grad f(w), u> u
 *     of=direction   the same as the estimator directional with direction=local
 *
 * Ren et al. 2022, arXiv:2210.03310; Baydin, Pearlmutter, Syme, Wood and Torr,
 * Gradients without Backpropagation, 2022, arXiv:2202.08587.  u are random signs.  The
 * first two are unbiased: the variance of `weight` grows with the number of weights, that
 * of `activity` with the outputs of a layer.  `activity` perturbs the output of a batch
 * norm instead of its input, and omits how a sample moves the losses of others through the
 * statistics of later batch norms.  Both papers draw u from a Gaussian.  Ren et al.'s
 * contrastive loss is not implemented.
 *
 * State: none.  Derivatives are exact, not finite differences. */

#include "optim/estimator/blocks.h"
#include "optim/estimator/directions.h"
#include "optim/estimator/estimator.h"
#include "optim/wrapper.h"

#include <string.h>

typedef struct forward {
    int of, losses;
    uint64_t groups, directions;
} forward;

enum { ACTIVITY, WEIGHT, DIRECTION };

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, forward, of, "activity", "activity|weight|direction",
                 "what is perturbed: activations, weights, or weights along the "
                 "gradient of local losses"),
    TALLY_OPTION(CHOICE, forward, losses, "model", "model|block|patch|group",
                 "of=activity: the model's loss only, or local losses as in "
                 "estimator local"),
    TALLY_OPTION(COUNT, forward, groups, "8", "[1, 65536]",
                 "losses=group: number of groups"),
    TALLY_OPTION(COUNT, forward, directions, "1", "[1, 65536]",
                 "of=weight: random directions per step"),
    TALLY_END,
};

static tally_status open(tally_estimator *e)
{
    const forward *o = e->options;
    tally_blockwise how = {.losses = o->of == ACTIVITY ? (tally_losses)o->losses
                                                       : TALLY_LOSSES_BLOCK,
                           .groups = (size_t)o->groups,
                           .forward = o->of == ACTIVITY,
                           .seed = e->seed};

    if (o->of != WEIGHT) e->traits &= ~(unsigned)TALLY_AGREES;
    if (o->of != WEIGHT) TALLY_TRY(estimator_blocks_open(e, &how));
    return o->of == ACTIVITY ? TALLY_OK : estimator_directions_open(e, o->directions);
}

static tally_status derivative(tally_estimator *e, const tally_real *at,
                               tally_samples s, double *derivative)
{
    const estimator_directions *d = e->inner;

    return tally_slope_along(e->of, at, s, d->u, derivative);
}

/* v and the result depend only on this rank's samples. */
static tally_status project(tally_estimator *e, const tally_real *at, tally_samples s,
                            tally_real *g, tally_listener l, tally_score *score)
{
    const estimator_directions *d = e->inner;

    s.peers = NULL; /* ranks differ in their directions, so they share no statistics */
    TALLY_TRY(estimator_blocks_gradient(e, at, s, d->u, (tally_listener){0}, score));
    memset(g, 0, e->of->layout.length * sizeof *g);
    TALLY_TRY(estimator_add_projection(e, at, s, d->u, g));
    return objective_notify(e->of, l);
}

static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    const forward *o = e->options;

    if (o->of == ACTIVITY) return estimator_blocks_gradient(e, at, s, g, l, score);
    if (o->of == DIRECTION) return project(e, at, s, g, l, score);
    TALLY_TRY(estimator_loss(e, at, s, true, score));
    return estimator_directions_estimate(e, derivative, at, s, g, l);
}

static const char declaration[] =
    "rule=adam rate=0.001\n"
    "if of=activity uses losses\n"
    "if losses=group uses groups\n"
    "if of=weight uses directions\n"
    "rejects recompute: there is no backward pass\n"
    "rejects loss_scaling: the loss scale follows a backward pass\n"
    "if several_ranks !of=weight rejects no_messages: each rank would keep its own "
    "gradient";

const tally_estimator_ops tally_estimator_forward = {
    .about =
        {.name = "forward",
                .brief =
             "forward gradient: directional derivatives, without a backward pass", //
         .paper = "arXiv:2210.03310",
                .options = options,
                .options_size = sizeof(forward),
                .brings = declaration},
    .traits = TALLY_AGREES,
    .open = open,
    .gradient = gradient,
    .close = estimator_directions_close,
};
