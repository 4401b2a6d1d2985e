/* adadelta.c — steps as long as the steps before, over the size of the gradients.
 *
 *     g <- g + l2 w
 *     v <- rho v + (1 - rho) g^2
 *     d <- sqrt(u + epsilon) / sqrt(v + epsilon) g
 *     u <- rho u + (1 - rho) d^2
 *     w <- w - rate decay w - rate d
 *
 * Zeiler, ADADELTA: An Adaptive Learning Rate Method, 2012, arXiv:1212.5701, Algorithm
 * 1, where rate is 1.  epsilon starts the steps off: the first is at most
 * sqrt(epsilon / (1 - rho)) long.
 * State: 2 vectors.  Elementwise. */

#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <tgmath.h>

typedef struct adadelta {
    double rho, epsilon, l2, decay;
} adadelta;

static const tally_option options[] = {
    TALLY_OPTION(REAL, adadelta, rho, "0.9", "[0, 1)",
                 "decay rate of the squared gradients and squared updates"),
    TALLY_OPTION(REAL, adadelta, epsilon, "1e-6", "(0, inf)",
                 "added to both running averages for numerical stability"),
    TALLY_DECAY_OPTIONS(adadelta),
    TALLY_END,
};

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const adadelta *o = r->options;
    const tally_real keep = (tally_real)o->rho, rest = (tally_real)(1 - o->rho);
    const tally_real rate = (tally_real)t->rate, epsilon = (tally_real)o->epsilon;
    tally_real *v = r->state.at[0], *u = r->state.at[1];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            v[i] = keep * v[i] + rest * slope * slope;
            tally_real d = sqrt(u[i] + epsilon) / sqrt(v[i] + epsilon) * slope;
            u[i] = keep * u[i] + rest * d * d;
            w[i] -= p.shrink * w[i] + rate * d;
        }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"u", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_adadelta = {
    .about = {.name = "adadelta",
              .brief = "Adadelta: step sizes adapted from earlier updates",
              .paper = "arXiv:1212.5701",
              .options = options,
              .options_size = sizeof(adadelta),
              .slots = slots,
              .brings = "rate=1\nprovides derived_rate"},
    .apply = apply,
};
