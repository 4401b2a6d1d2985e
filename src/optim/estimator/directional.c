/* directional.c — directional gradient descent: the gradient along chosen directions.
 *
 *     g <- sum over candidate directions v of <grad f(w), v> v / |v|^2
 *
 *     direction=learned   v <- v + (1 - beta) (a - v),  a: the forward gradient by activity
 *                         perturbation.  This is SGD on |v - grad f|^2 / 2, as a is unbiased
 *     direction=local     v is the gradient of local losses, a truncated gradient
 *     direction=fixed     the next few of `subspace` vectors of random signs, which are the
 *                         same for the whole run
 *
 * Silver, Goyal, Danihelka, Hessel and van Hasselt, Learning by Directional Gradient
 * Descent, 2022.  With one direction at the angle t from the gradient, the squared error is
 * |grad f|^2 sin^2 t, and g never ascends.  State: v, on each rank.
 *
 * Departures: the networks are not recurrent, the learned direction is a vector and not the output
 * of a network, and fixed directions are an addition. */

#include "optim/estimator/blocks.h"
#include "optim/estimator/directions.h"
#include "optim/estimator/estimator.h"
#include "optim/wrapper.h"

#include <string.h>

typedef struct directional {
    int direction;
    double beta;
    uint64_t subspace, directions;
} directional;

enum { LEARNED, LOCAL, FIXED };

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, directional, direction, "learned", "learned|local|fixed",
                 "candidate direction: learned from forward gradients, the gradient of "
                 "local losses, or from a fixed random set"),
    TALLY_OPTION(REAL, directional, beta, "0.95", "[0, 1)",
                 "direction=learned: share of the direction that a step keeps"),
    TALLY_OPTION(COUNT, directional, subspace, "2048", "[1, 16777216]",
                 "direction=fixed: number of directions in the set"),
    TALLY_OPTION(COUNT, directional, directions, "16", "[1, 65536]",
                 "direction=fixed: directions per step"),
    TALLY_END,
};

static const tally_slot slots[] = {
    {"v", TALLY_PRIVATE, TALLY_OWN_LENGTH},
    TALLY_END
};

static tally_status open(tally_estimator *e)
{
    const directional *o = e->options;
    const bool learns = o->direction == LEARNED;

    if (learns) TALLY_TRY(tally_state_resize(&e->state, 0, e->of->layout.length));
    if (o->direction != FIXED)
        TALLY_TRY(estimator_blocks_open(
            e, &(tally_blockwise){.losses =
                                      learns ? TALLY_LOSSES_NONE : TALLY_LOSSES_BLOCK,
                                  .forward = learns,
                                  .seed = e->seed}));
    return estimator_directions_open(e, 1);
}

static tally_status along_fixed(tally_estimator *e, const tally_real *at,
                                tally_samples s, tally_real *g, tally_score *score)
{
    const directional *o = e->options;
    const estimator_directions *d = e->inner;
    const uint64_t count = o->directions < o->subspace ? o->directions : o->subspace;

    TALLY_TRY(estimator_loss(e, at, s, true, score));
    for (uint64_t j = 0; j < count; j++) {
        estimator_directions_draw(e, 0, (size_t)((s.step * count + j) % o->subspace));
        TALLY_TRY(estimator_add_projection(e, at, s, d->u, g));
    }
    return TALLY_OK;
}

static tally_status along_own(tally_estimator *e, const tally_real *at, tally_samples s,
                              tally_real *g, tally_score *score)
{
    const directional *o = e->options;
    const tally_real rate = (tally_real)(1 - o->beta);
    tally_real *a = ((estimator_directions *)e->inner)->u, *v = e->state.at[0];

    s.peers = NULL; /* ranks differ in their directions, so they share no statistics */
    TALLY_TRY(estimator_blocks_gradient(e, at, s, a, (tally_listener){0}, score));
    if (o->direction == LOCAL) return estimator_add_projection(e, at, s, a, g);
    for (size_t i = 0; i < e->of->layout.length; i++)
        v[i] += rate * (a[i] - v[i]);
    return estimator_add_projection(e, at, s, v, g);
}

static tally_status gradient(tally_estimator *e, const tally_real *at, tally_samples s,
                             tally_real *g, tally_listener l, tally_score *score)
{
    const bool is_fixed = ((const directional *)e->options)->direction == FIXED;

    memset(g, 0, e->of->layout.length * sizeof *g);
    TALLY_TRY((is_fixed ? along_fixed : along_own)(e, at, s, g, score));
    return objective_notify(e->of, l);
}

static const char declaration[] =
    "rule=adam\n"
    "if direction=fixed implied:rule implies rate=0.003\n"
    "if direction=learned uses beta\n"
    "if direction=fixed uses subspace directions\n"
    "if direction=learned needs learner: checkpoints must hold each rank's direction; "
    "use --estimator.direction local\n"
    "rejects recompute: there is no backward pass through the whole model\n"
    "rejects loss_scaling: the loss scale follows a backward pass\n"
    "if several_ranks rejects no_messages: each rank would keep its own gradient";

const tally_estimator_ops tally_estimator_directional = {
    .about = {.name = "directional",
              .brief =
                  "directional gradient descent: the exact gradient along learned or "
                  "fixed directions", //
              .paper = "Silver et al. 2022",
              .options = options,
              .options_size = sizeof(directional),
              .slots = slots,
              .brings = declaration},
    .open = open,
    .gradient = gradient,
    .close = estimator_directions_close,
};
