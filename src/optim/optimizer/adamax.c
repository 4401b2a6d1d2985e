/* adamax.c — Adam over the greatest gradient, which fades, instead of a mean square.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g
 *     u <- max(beta2 u, |g| + epsilon)
 *     w <- w - rate decay w - rate / (1 - beta1^t) m / u
 *
 * Kingma and Ba, Adam: A Method for Stochastic Optimization, 2015, arXiv:1412.6980,
 * Algorithm 2; epsilon, which the paper leaves out, keeps u from zero as in PyTorch.
 * State: 2 vectors.  Elementwise, without a root. */

#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <tgmath.h>

static const tally_option options[] = {
    TALLY_OPTION(REAL, tally_two_moments, beta1, "0.9", "[0, 1)",
                 "decay rate of the first moment"),
    TALLY_OPTION(REAL, tally_two_moments, beta2, "0.999", "[0, 1)",
                 "decay rate of the infinity norm"),
    TALLY_OPTION(REAL, tally_two_moments, epsilon, "1e-8", "(0, inf)",
                 "added to the absolute gradient for numerical stability"),
    TALLY_DECAY_OPTIONS(tally_two_moments),
    TALLY_END,
};

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const tally_two_moments *o = r->options;
    const tally_two_moments_weights a = tally_two_moments_weights_of(o, t);
    tally_real *m = r->state.at[0], *u = r->state.at[1];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];
            tally_real now = fabs(slope) + a.epsilon, faded = a.beta2 * u[i];

            m[i] = a.beta1 * m[i] + a.rest1 * slope;
            u[i] = faded > now ? faded : now;
            w[i] -= p.shrink * w[i] + a.step * m[i] / u[i];
        }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"u", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_adamax = {
    .about = {.name = "adamax",
              .brief = "AdaMax: Adam with the infinity norm",
              .paper = "arXiv:1412.6980",
              .options = options,
              .options_size = sizeof(tally_two_moments),
              .slots = slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps"},
    .apply = apply,
};
