/* amsgrad.c — Adam that never forgets how large a gradient was.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g
 *     v <- beta2 v + (1 - beta2) g^2
 *     h <- max(h, v)
 *     w <- w - rate decay w - rate / (1 - beta1^t) m / (sqrt(h / (1 - beta2^t)) + eps)
 *
 * Reddi, Kale and Kumar, On the Convergence of Adam and Beyond, 2018, arXiv:1904.09237,
 * Algorithm 2.  The paper has no corrections by 1 - beta^t; here they are Adam's, as in
 * PyTorch: the maximum is taken before, the correction after it.
 * State: 3 vectors.  Elementwise. */

#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <tgmath.h>

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_EPSILON_OPTION,
    TALLY_DECAY_OPTIONS(tally_two_moments),
    TALLY_END,
};

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const tally_two_moments *o = r->options;
    const tally_two_moments_weights a = tally_two_moments_weights_of(o, t);
    tally_real *m = r->state.at[0], *v = r->state.at[1], *h = r->state.at[2];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            m[i] = a.beta1 * m[i] + a.rest1 * slope;
            v[i] = a.beta2 * v[i] + a.rest2 * slope * slope;
            h[i] = h[i] > v[i] ? h[i] : v[i];
            w[i] -= p.shrink * w[i] + a.step * m[i] / (sqrt(h[i]) * a.root + a.epsilon);
        }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"h", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_amsgrad = {
    .about = {.name = "amsgrad",
              .brief = "AMSGrad: Adam with the running maximum of the second moment",
              .paper = "arXiv:1904.09237",
              .options = options,
              .options_size = sizeof(tally_two_moments),
              .slots = slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps"},
    .apply = apply,
};
