/* onebit_adam.c — Adam whose variance is frozen, so that its momentum may travel in one
 * bit a value.
 *
 *     t <= warmup   Adam on the agreed gradient: m, v
 *     t >  warmup   say   beta1 m + (1 - beta1) g       compressed, with error feedback
 *                   m <-  what the ranks agreed on
 *                   w <-  w - rate m^ / (root + epsilon)  root: sqrt(v^) of step warmup
 *
 * Tang, Gan, Awan, Rajbhandari, Li, Lian, Liu, Zhang, He, 1-bit Adam: Communication
 * Efficient Large-Scale Training with Adam's Convergence Speed, 2021, arXiv:2102.02888,
 * Algorithm 1; with --exchange gather:back=coded,warmup=T --codec sign, where T is the
 * same.  Departures: v keeps the bias correction it had when it was frozen, so that a
 * short warm-up does not end with a jump.  A coordinate whose root has vanished would
 * fly off on the scale that every sign carries (the released code wants a mask from
 * its user): a root below `floor` times the mean root counts as that much, and where v
 * is 0 the weight stays.
 *
 * State: m and v, the same on every rank, and the mean root.  Whole: the mean needs all
 * of v. */

#include "kernels/vector/arrays.h"
#include "kernels/vector/elementary.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <string.h>
#include <tgmath.h>

typedef struct onebit_adam {
    tally_two_moments adam; /* must be first */
    double floor;
    uint64_t warmup;
} onebit_adam;

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_EPSILON_OPTION,
    TALLY_OPTION(REAL, onebit_adam, floor, "0.5", "[0, inf)",
                 "lower bound of sqrt(v), as a fraction of its mean"),
    TALLY_OPTION(REAL, tally_two_moments, decay, "0", "[0, inf)",
                 "decoupled weight decay"),
    TALLY_OPTION(COUNT, onebit_adam, warmup, "200", "[1, 1e12]",
                 "steps until the variance v is frozen"),
    TALLY_END,
};

enum { MEAN, SQUARE, ROOT };

static const tally_slot slots[] = {
    {"m",    TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v",    TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"root", TALLY_SHARED, TALLY_ONCE       },
    TALLY_END
};

/* The agreed momentum counts once: each rank says its share of it. */
static tally_status propose(tally_rule *r, const tally_step *t, tally_span s,
                            tally_real *g, tally_view *view)
{
    const onebit_adam *o = r->options;
    const tally_real keep = (tally_real)(o->adam.beta1 * t->share);
    const tally_real gain = (tally_real)(1 - o->adam.beta1);
    const tally_real *m = r->state.at[MEAN];

    (void)view;
    if (t->number <= o->warmup) return TALLY_OK;
    tally_vector_scale(gain, g + s.first, s.count, g + s.first);
    tally_vector_add(keep, m + s.first, s.count, g + s.first);
    return TALLY_OK;
}

static void freeze(tally_rule *r, tally_span s)
{
    const tally_real *v = r->state.at[SQUARE];
    double sum = 0, count = 0;

    for (size_t i = s.first; i < s.first + s.count; i++) {
        sum += sqrt((double)v[i]);
        count += v[i] > 0;
    }
    *(double *)r->state.at[ROOT] = count > 0 ? sum / count : 0;
}

/* w <- w - step m / (max(corrected root, least) + epsilon) where v is not 0. */
static tally_status apply_part(tally_rule *r, const tally_step *t, tally_span s,
                               tally_real *w, tally_view agreed)
{
    const onebit_adam *o = r->options;
    const tally_two_moments_weights a = tally_two_moments_weights_of(&o->adam, t);
    const bool frozen = t->number > o->warmup;
    const tally_real correct =
        frozen
            ? (tally_real)(1 /
                           sqrt(1 - tally_math_pow(o->adam.beta2, (double)o->warmup)))
            : a.root;
    const tally_real least =
        frozen ? (tally_real)(o->floor * *(const double *)r->state.at[ROOT]) : 0;
    const tally_real *g = agreed.values;
    tally_real *m = r->state.at[MEAN], *v = r->state.at[SQUARE];
    tally_stretches all = tally_stretches_of(r->layout, s, 0, t->rate * o->adam.decay);

    if (frozen)
        memcpy(m + s.first, g + s.first, s.count * sizeof *m);
    else
        for (size_t i = s.first; i < s.first + s.count; i++) {
            m[i] = a.beta1 * m[i] + a.rest1 * g[i];
            v[i] = a.beta2 * v[i] + a.rest2 * g[i] * g[i];
        }
    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real root = sqrt(v[i]);

            if (root < least) root = least;
            w[i] -= p.shrink * w[i];
            if (v[i] > 0) w[i] -= a.step * m[i] / (root * correct + a.epsilon);
        }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    TALLY_TRY(tally_rule_share(apply_part, r, t, s, w, agreed));
    if (t->number == ((const onebit_adam *)r->options)->warmup) freeze(r, s);
    return TALLY_OK;
}

const tally_rule_ops tally_rule_onebit_adam = {
    .about = {.name = "onebit_adam",
              .brief =
                  "1-bit Adam: frozen variance, for momentum compressed to one bit", .paper = "Tang et al. 2021, arXiv:2102.02888, algorithm 1",
              .options = options,
              .options_size = sizeof(onebit_adam),
              .slots = slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps"},
    .whole = true,
    .propose = propose,
    .apply = apply,
};
