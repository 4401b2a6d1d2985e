/* adagrad.c — each weight's rate falls with the squares of the gradients it has seen.
 *
 *     g <- g + l2 w
 *     v <- v + g^2                                                      v_0 = initial
 *     w <- w - rate decay w - rate / (1 + (t - 1) rate_decay) g / (sqrt(v) + epsilon)
 *
 * Duchi, Hazan and Singer, Adaptive Subgradient Methods for Online Learning and
 * Stochastic Optimization, 2011, JMLR 12, Figure 1, diagonal form.  rate_decay is
 * PyTorch's.  v never shrinks: rmsprop and adadelta forget.
 * State: 1 vector.  Elementwise. */

#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <tgmath.h>

typedef struct adagrad {
    double initial, rate_decay, epsilon, l2, decay;
} adagrad;

static const tally_option options[] = {
    TALLY_OPTION(REAL, adagrad, initial, "0", "[0, inf)",
                 "initial value of the sum of squared gradients"),
    TALLY_OPTION(REAL, adagrad, rate_decay, "0", "[0, inf)",
                 "the learning rate is divided by 1 + (t - 1) rate_decay"),
    TALLY_OPTION(REAL, adagrad, epsilon, "1e-10", "(0, inf)",
                 "added to the denominator for numerical stability"),
    TALLY_DECAY_OPTIONS(adagrad),
    TALLY_END,
};

static tally_status open(tally_rule *r)
{
    const adagrad *o = r->options;
    tally_real *v = r->state.at[0];

    for (size_t i = 0; i < r->layout->length; i++)
        v[i] = (tally_real)o->initial;
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const adagrad *o = r->options;
    const double slower = 1 + (double)(t->number - 1) * o->rate_decay;
    const tally_real step = (tally_real)(t->rate / slower),
                     epsilon = (tally_real)o->epsilon;
    tally_real *v = r->state.at[0];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            v[i] += slope * slope;
            w[i] -= p.shrink * w[i] + step * slope / (sqrt(v[i]) + epsilon);
        }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_adagrad = {
    .about = {.name = "adagrad",
              .brief = "AdaGrad: per-weight learning rates from the sum of squared "
                       "gradients", .paper = "Duchi, Hazan and Singer 2011",
              .options = options,
              .options_size = sizeof(adagrad),
              .slots = slots,
              .brings = "provides derived_rate row_updates"},
    .open = open,
    .apply = apply,
};
