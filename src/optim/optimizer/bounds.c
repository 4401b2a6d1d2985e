/* bounds.c — Adam's rate of each weight, held between two bounds that close.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g
 *     v <- beta2 v + (1 - beta2) g^2
 *     low = final (1 - 1 / (gamma t + 1)),    high = final (1 + 1 / (gamma t))
 *     c = sqrt(1 - beta2^t) / (1 - beta1^t)
 *     w <- w - rate decay w - rate clip(c / (sqrt(v) + epsilon), low, high) m
 *
 * Luo et al., Adaptive Gradient Methods with Dynamic Bound of Learning Rate, 2019,
 * arXiv:1902.09843.  The corrections sit inside the clip, as in the authors' code: once
 * a bound holds they are gone.  final counts in rates, so that bounds follow the
 * schedule; the code's final_lr is final times the base rate.  The paper's factor 1 / sqrt(t)
 * is left out, as in that code. */

#include "optim/optimizer/bounds.h"

#include "kernels/vector/elementary.h"
#include "optim/optimizer/decay.h"

#include <tgmath.h>

const tally_option tally_bounds_options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_EPSILON_OPTION,
    TALLY_OPTION(REAL, tally_bounds, final, "100", "(0, inf)",
                 "final (SGD) learning rate, as a multiple of --lr"),
    TALLY_OPTION(REAL, tally_bounds, gamma, "0.001", "(0, inf)",
                 "convergence speed of the bounds"),
    TALLY_DECAY_OPTIONS(tally_two_moments),
    TALLY_END,
};

/* `greatest` does not depend on i: the compiler makes a loop for each case. */
tally_status tally_bounds_apply(tally_rule *r, const tally_step *t, tally_span s,
                                tally_real *restrict w, tally_view agreed)
{
    const tally_bounds *o = r->options;
    const tally_two_moments_weights a = tally_two_moments_weights_of(&o->adam, t);
    const double number = (double)t->number;
    const tally_real rate = (tally_real)t->rate;
    const tally_real scale =
        (tally_real)(sqrt(1 - tally_math_pow(o->adam.beta2, number)) /
                     (1 - tally_math_pow(o->adam.beta1, number)));
    const tally_real low = (tally_real)(o->final * (1 - 1 / (o->gamma * number + 1)));
    const tally_real high = (tally_real)(o->final * (1 + 1 / (o->gamma * number)));
    const bool greatest = r->state.count == 3; /* v never shrinks: the step is over h */
    tally_real *m = r->state.at[0], *v = r->state.at[1],
               *h = greatest ? r->state.at[2] : NULL;
    tally_stretches all =
        tally_stretches_of(r->layout, s, o->adam.l2, t->rate * o->adam.decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            m[i] = a.beta1 * m[i] + a.rest1 * slope;
            v[i] = a.beta2 * v[i] + a.rest2 * slope * slope;
            tally_real square = v[i];
            if (greatest) square = h[i] = h[i] > square ? h[i] : square;
            tally_real factor = scale / (sqrt(square) + a.epsilon);
            factor = factor < low ? low : factor;
            factor = factor > high ? high : factor;
            w[i] -= p.shrink * w[i] + rate * factor * m[i];
        }
    return TALLY_OK;
}
