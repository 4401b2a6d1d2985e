/* directions.c — a gradient estimate from directional derivatives along shared random
 * directions.
 *
 * Random signs have covariance I, like normal vectors, but give a lower variance
 * (Spall, Multivariate Stochastic Approximation Using a Simultaneous Perturbation
 * Gradient Approximation, 1992), and one random number yields 64 of them. */

#include "optim/estimator/directions.h"

#include "kernels/random/random.h"
#include "kernels/vector/dot.h"
#include "model/forward_gradient.h"
#include "optim/wrapper.h"

#include <stdlib.h>
#include <string.h>

tally_status estimator_directions_open(tally_estimator *e, uint64_t count)
{
    size_t length = e->of->layout.length;
    estimator_directions *d = e->inner = calloc(1, sizeof *d);

    if (!d) return TALLY_FAIL(MEMORY, "no memory for estimator %s", e->ops->about.name);
    d->count = (size_t)count;
    if (e->of->kept.length > 0 && !tally_is_net(e->of))
        return TALLY_FAIL(
            UNSUPPORTED,
            "estimator %s does not backpropagate, but %s is updated only "
            "by backpropagation in objective %s: choose a model without it",
            e->ops->about.name, e->of->kept.tensors[0].name, e->of->ops->name);
    d->derivative = tally_arena_allocate(&d->memory, d->count, sizeof *d->derivative);
    d->u = tally_arena_allocate(&d->memory, length, sizeof *d->u);
    d->scratch = tally_arena_allocate(&d->memory, length, sizeof *d->scratch);
    return tally_arena_check(&d->memory, "a direction of %zu weights", length);
}

void estimator_directions_close(tally_estimator *e)
{
    estimator_directions *d = e->inner;

    if (d) tally_arena_free(&d->memory);
    free(d);
}

void estimator_draw_signs(uint64_t seed, tally_purpose purpose, uint64_t step,
                          uint64_t first, size_t n, tally_real *u)
{
    uint64_t bits[64];
    const size_t most = 64 * sizeof bits / sizeof *bits;
    tally_real signs[16][4]; /* of four bits */

    for (unsigned k = 0; k < 64; k++)
        signs[k / 4][k % 4] = k / 4 >> k % 4 & 1 ? -1 : 1;
    for (size_t i = 0; i < n; i += most, first += 64) {
        size_t here = n - i < most ? n - i : most;

        tally_random_run(seed, purpose, step, first, (here + 63) / 64, bits);
        for (size_t k = 0; k + 4 <= here; k += 4)
            memcpy(u + i + k, signs[bits[k / 64] >> k % 64 & 15], sizeof *signs);
        for (size_t k = here - here % 4; k < here; k++)
            u[i + k] = bits[k / 64] >> k % 64 & 1 ? -1 : 1;
    }
}

void estimator_directions_draw(const tally_estimator *e, uint64_t step, size_t number)
{
    const estimator_directions *d = e->inner;

    if (e->direct)
        e->direct(e->context, step, number, d->u);
    else
        estimator_draw_signs(e->seed, TALLY_FOR_DIRECTIONS, step,
                             (uint64_t)number << 40, e->of->layout.length, d->u);
}

tally_status estimator_directions_estimate(tally_estimator *e,
                                           estimator_derivative *derivative,
                                           const tally_real *at, tally_samples s,
                                           tally_real *g, tally_listener l)
{
    const estimator_directions *d = e->inner;
    size_t length = e->of->layout.length;

    for (size_t j = 0; j < d->count; j++) {
        estimator_directions_draw(e, s.step, j);
        TALLY_TRY(derivative(e, at, s, &d->derivative[j]));
    }
    if (e->agrees && s.peers)
        TALLY_TRY(s.peers->sum(s.peers->context, d->derivative, d->count));
    memset(g, 0, length * sizeof *g);
    for (size_t j = 0; j < d->count; j++) {
        tally_real c = (tally_real)(d->derivative[j] / (double)d->count);

        if (d->count > 1) estimator_directions_draw(e, s.step, j);
        for (size_t i = 0; i < length; i++)
            g[i] += c * d->u[i];
    }
    return objective_notify(e->of, l);
}

tally_status estimator_add_projection(const tally_estimator *e, const tally_real *at,
                                      tally_samples s, const tally_real *v,
                                      tally_real *g)
{
    const size_t length = e->of->layout.length;
    const double square = tally_dot(v, v, length);
    double derivative;

    TALLY_TRY(tally_slope_along(e->of, at, s, v, &derivative));
    const tally_real c = square <= 0 ? 0 : (tally_real)(derivative / square);

    for (size_t i = 0; i < length; i++)
        g[i] += c * v[i];
    return TALLY_OK;
}

tally_status estimator_loss(const tally_estimator *e, const tally_real *at,
                            tally_samples s, bool is_center, tally_score *score)
{
    if (e->of->kept.length > 0)
        return tally_net_batch_loss(e->of, at, s, is_center, score);
    return e->of->ops->value(e->of, at, s, score);
}
