/* yogi.c — Adam with an additive update of the second moment.
 *
 *     m <- beta1 m + (1 - beta1) g
 *     v <- v - (1 - beta2) sign(v - g^2) g^2
 *     w <- w - rate (m / (sqrt(v) + epsilon) + decay w)
 *
 * Zaheer, Reddi, Sachan, Kale and Kumar, Adaptive Methods for Nonconvex Optimization,
 * 2018, Algorithm 2.  State: 2 vectors.  Elementwise, so any span may be applied alone. */

#include "optim/optimizer/rule.h"
#include "optim/optimizer/signs.h"

#include <stddef.h>
#include <tgmath.h>

typedef struct yogi {
    double beta1, beta2, epsilon, decay;
} yogi;

static const tally_option options[] = {
    TALLY_OPTION(REAL, yogi, beta1, "0.9", "[0, 1)", "decay of the first moment"),
    TALLY_OPTION(REAL, yogi, beta2, "0.999", "[0, 1)", "decay of the second moment"),
    TALLY_OPTION(REAL, yogi, epsilon, "1e-3", "(0, inf)", "added to the denominator"),
    TALLY_OPTION(REAL, yogi, decay, "0", "[0, inf)", "decoupled weight decay"),
    TALLY_END};

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const yogi *o = r->options;
    const tally_real rate = (tally_real)t->rate, epsilon = (tally_real)o->epsilon;
    const tally_real old1 = (tally_real)o->beta1, new1 = (tally_real)(1 - o->beta1);
    const tally_real new2 = (tally_real)(1 - o->beta2);
    const tally_real *restrict g = agreed.values;
    tally_real *restrict m = r->state.at[0], *restrict v = r->state.at[1];

    tally_decay(r->layout, s, t->rate, o->decay, w);
    for (size_t i = s.first; i < s.first + s.count; i++) {
        tally_real square = g[i] * g[i];

        m[i] = old1 * m[i] + new1 * g[i];
        v[i] -= new2 * tally_sign(v[i] - square) * square;
        w[i] -= rate * m[i] / (sqrt(v[i]) + epsilon);
    }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_yogi = {
    .about = {.name = "yogi",
              .brief = "Adam with an additive second-moment update",
              .paper = "Zaheer et al. 2018",
              .options = options,
              .options_size = sizeof(yogi),
              .slots = slots,
              .brings = "rate=0.01"},
    .apply = apply,
};
