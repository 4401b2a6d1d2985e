/* radam.c — Adam that leaves the root mean square out until it can be trusted.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g
 *     v <- beta2 v + (1 - beta2) g^2
 *     rho = 2 / (1 - beta2) - 1,    rho_t = rho - 2 t beta2^t / (1 - beta2^t)
 *     r = sqrt((rho_t - 4) (rho_t - 2) rho / ((rho - 4) (rho - 2) rho_t))
 *     d = r m sqrt(1 - beta2^t) / (sqrt(v) + epsilon)     when rho_t > 5, else d = m
 *     w <- w - rate decay w - rate / (1 - beta1^t) d
 *
 * Liu et al., On the Variance of the Adaptive Learning Rate and Beyond, 2020,
 * arXiv:1908.03265, Algorithm 2.  The paper rectifies when rho_t > 4; its authors' code
 * and PyTorch wait for 5.  The first steps (5 of them with beta2=0.999) are those of
 * momentum: as long as the gradient says.
 * State: 2 vectors.  Elementwise. */

#include "kernels/vector/elementary.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <tgmath.h>

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_OPTION(REAL, tally_two_moments, epsilon, "1e-8", "(0, inf)",
                 "added to the denominator, before bias correction"),
    TALLY_DECAY_OPTIONS(tally_two_moments),
    TALLY_END,
};

/* What the rate is multiplied by for m / (sqrt(v) + epsilon); 0: m alone, for now. */
static double rectify(const tally_two_moments *o, const tally_step *t)
{
    double number = (double)t->number, power = tally_math_pow(o->beta2, number);
    double most = 2 / (1 - o->beta2) - 1;
    double rho = most - 2 * number * power / (1 - power);

    if (!(rho > 5)) return 0;
    return sqrt((rho - 4) * (rho - 2) * most / ((most - 4) * (most - 2) * rho)) *
           sqrt(1 - power);
}

/* Unless it is rectified, v is gathered, but not used.  The condition does not depend on i: the
 * compiler makes a loop for each case. */
static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const tally_two_moments *o = r->options;
    const tally_two_moments_weights a = tally_two_moments_weights_of(o, t);
    const double rectified = rectify(o, t);
    const bool adapts = rectified > 0;
    const tally_real rate = adapts ? a.step * (tally_real)rectified : a.step;
    tally_real *m = r->state.at[0], *v = r->state.at[1];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            m[i] = a.beta1 * m[i] + a.rest1 * slope;
            v[i] = a.beta2 * v[i] + a.rest2 * slope * slope;
            tally_real step = rate * m[i];
            if (adapts) step /= sqrt(v[i]) + a.epsilon;
            w[i] -= p.shrink * w[i] + step;
        }
    return TALLY_OK;
}

const tally_rule_ops tally_rule_radam = {
    .about = {.name = "radam",
              .brief = "RAdam: Adam with a rectified adaptive learning rate",
              .paper = "arXiv:1908.03265",
              .options = options,
              .options_size = sizeof(tally_two_moments),
              .slots = tally_two_moments_slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps"},
    .apply = apply,
};
