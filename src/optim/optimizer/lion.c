/* lion.c — Lion: the sign of an interpolated momentum.
 *
 *     w <- w - rate (sign(beta1 m + (1 - beta1) g) + decay w)
 *     m <- beta2 m + (1 - beta2) g
 *
 * Chen et al., Symbolic Discovery of Optimization Algorithms, 2023, arXiv:2302.06675,
 * Algorithm 2.  All weights move equally far, so use at most a third of Adam's learning
 * rate.
 * State: 1 vector.  Elementwise. */

#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/signs.h"

#include <stddef.h>

typedef struct lion {
    double beta1, beta2, decay;
} lion;

static const tally_option options[] = {
    TALLY_OPTION(REAL, lion, beta1, "0.9", "[0, 1)",
                 "weight of the momentum in the update"),
    TALLY_OPTION(REAL, lion, beta2, "0.99", "[0, 1)", "decay rate of the momentum"),
    TALLY_OPTION(REAL, lion, decay, "0", "[0, inf)", "decoupled weight decay"),
    TALLY_END};

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const lion *o = r->options;
    const tally_real old1 = (tally_real)o->beta1, new1 = (tally_real)(1 - o->beta1);
    const tally_real old2 = (tally_real)o->beta2, new2 = (tally_real)(1 - o->beta2);
    const tally_real rate = (tally_real)t->rate, *g = agreed.values;
    tally_real *m = r->state.at[0];
    tally_stretches all = tally_stretches_of(r->layout, s, 0, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            w[i] -= p.shrink * w[i] + rate * tally_sign(old1 * m[i] + new1 * g[i]);
            m[i] = old2 * m[i] + new2 * g[i];
        }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_lion = {
    .about = {.name = "lion",
              .brief = "Lion: the sign of an interpolated momentum",
              .paper = "arXiv:2302.06675",
              .options = options,
              .options_size = sizeof(lion),
              .slots = slots,
              .brings = "rate=0.0003\nprovides derived_rate sign_steps"},
    .apply = apply,
};
