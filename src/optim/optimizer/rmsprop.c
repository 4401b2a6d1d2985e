/* rmsprop.c — the gradient over its own running size.
 *
 *     g <- g + l2 w
 *     v <- rho v + (1 - rho) g^2                      start=square: v_1 = g_1^2
 *     m <- rho m + (1 - rho) g
 *     b <- beta b + g / (sqrt(v - m^2) + epsilon)     centred; else sqrt(v)
 *     w <- w - rate decay w - rate b
 *
 * Tieleman and Hinton, Lecture 6.5 of Neural Networks for Machine Learning, 2012; the
 * centred form is Graves, Generating Sequences with Recurrent Neural Networks, 2013,
 * arXiv:1308.0850, equations 38 to 41, with epsilon outside the root.  v - m^2 is a
 * variance; rounding may take it below zero, where it counts as zero.
 * State: 3 vectors, of which plain RMSprop touches v alone.  Elementwise. */

#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <tgmath.h>

typedef enum start { ZERO, SQUARE } start;

typedef struct rmsprop {
    double rho, beta;
    bool centred;
    int start;
    double epsilon, l2, decay;
} rmsprop;

static const tally_option options[] = {
    TALLY_OPTION(REAL, rmsprop, rho, "0.99", "[0, 1)",
                 "decay rate of the second moment"),
    TALLY_OPTION(REAL, rmsprop, beta, "0", "[0, 1)", "momentum factor"),
    TALLY_OPTION(FLAG, rmsprop, centred, "false", NULL,
                 "normalize by the gradient's variance instead of its second moment"),
    TALLY_OPTION(CHOICE, rmsprop, start, "zero", "zero|square",
                 "initial second moment: zero, or the first squared gradient"),
    TALLY_OPTION(REAL, rmsprop, epsilon, "1e-8", "(0, inf)",
                 "added to the denominator for numerical stability"),
    TALLY_DECAY_OPTIONS(rmsprop),
    TALLY_END,
};

/* Neither centred nor with momentum, it leaves m and b alone.  The compiler makes a loop for each case. */
static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const rmsprop *o = r->options;
    const bool starts = o->start == SQUARE && t->number == 1,
               is_plain = !o->centred && !(o->beta > 0);
    const tally_real keep = (tally_real)o->rho, rest = (tally_real)(1 - o->rho);
    const tally_real fade = starts ? 0 : keep, gain = starts ? 1 : rest; /* of v */
    const tally_real share = o->centred ? 1 : 0, beta = (tally_real)o->beta;
    const tally_real rate = (tally_real)t->rate, epsilon = (tally_real)o->epsilon;
    tally_real *v = r->state.at[0], *m = r->state.at[1], *b = r->state.at[2];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            v[i] = fade * v[i] + gain * slope * slope;
            if (is_plain) {
                w[i] -= p.shrink * w[i] + rate * slope / (sqrt(v[i]) + epsilon);
                continue;
            }
            m[i] = keep * m[i] + rest * slope;
            tally_real square = v[i] - share * m[i] * m[i];
            square = square < 0 ? 0 : square;
            b[i] = beta * b[i] + slope / (sqrt(square) + epsilon);
            w[i] -= p.shrink * w[i] + rate * b[i];
        }
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"b", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_rmsprop = {
    .about = {.name = "rmsprop",
              .brief = "RMSprop: the gradient divided by its running root mean square",
              .paper = "Tieleman and Hinton 2012; arXiv:1308.0850",
              .options = options,
              .options_size = sizeof(rmsprop),
              .slots = slots,
              .brings =
                  "rate=0.001\nprovides derived_rate\nif beta=0 provides adam_steps"},
    .apply = apply,
};
