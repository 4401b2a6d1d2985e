/* moments.c — a step by a mean of gradients over a mean of their squares, to be put
 * together by whoever uses it.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g        mean=sum: beta1 m + g
 *     v <- beta2 v + (1 - beta2) g^2      square=sum: v + g^2
 *     u <- v                              greatest: max(u, v)
 *     w <- w - rate decay w - rate m' / (u'^power + epsilon)
 *
 * m' and u' are m / (1 - beta1^t) and u / (1 - beta2^t) where corrected, and only of
 * means.  It is a frame for adaptive rules, not a rule of a paper:
 *
 *     adam       moments
 *     amsgrad    moments:greatest=true
 *     rmsprop    moments:beta1=0,beta2=0.99,corrected=false
 *     adagrad    moments:beta1=0,square=sum,epsilon=1e-10
 *     momentum   moments:mean=sum,power=0,epsilon=1e-30
 *     padam      moments:greatest=true,power=0.125
 *
 * Chen, Zhou, Tang, Yang, Cao and Gu, Closing the Generalization Gap of Adaptive Gradient
 * Methods in Training Deep Neural Networks, 2018, arXiv:1806.06763, is padam.
 * State: 3 vectors, of which u is touched when greatest.  Elementwise. */

#include "kernels/vector/elementary.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <tgmath.h>

typedef enum kind { EMA, SUM } kind;

typedef struct moments {
    double beta1, beta2;
    int mean, square;
    bool greatest, corrected;
    double power, epsilon, l2, decay;
} moments;

static const tally_option options[] = {
    TALLY_OPTION(REAL, moments, beta1, "0.9", "[0, 1)",
                 "decay rate of the first moment; 0: the current gradient only"),
    TALLY_OPTION(REAL, moments, beta2, "0.999", "[0, 1)",
                 "decay rate of the second moment"),
    TALLY_OPTION(CHOICE, moments, mean, "ema", "ema|sum",
                 "first moment: exponential moving average, or a sum decayed by "
                 "beta1"),
    TALLY_OPTION(CHOICE, moments, square, "ema", "ema|sum",
                 "second moment: exponential moving average, or the sum over "
                 "all steps"),
    TALLY_OPTION(FLAG, moments, greatest, "false", NULL,
                 "use the running maximum of the second moment, as AMSGrad does"),
    TALLY_OPTION(FLAG, moments, corrected, "true", NULL,
                 "apply bias correction to the moving averages"),
    TALLY_OPTION(REAL, moments, power, "0.5", "[0, 1]",
                 "exponent of the second moment; 0.5: square root, 0: no adaptation"),
    TALLY_OPTION(REAL, moments, epsilon, "1e-8", "(0, inf)",
                 "added to the denominator for numerical stability"),
    TALLY_DECAY_OPTIONS(moments),
    TALLY_END,
};

/* is_root is a constant, because GCC vectorizes no loop that may call pow. */
static inline __attribute__((always_inline)) void move(tally_rule *r,
                                                       const tally_step *t,
                                                       tally_span s, bool is_root,
                                                       const tally_real *restrict g,
                                                       tally_real *restrict w)
{
    const moments *o = r->options;
    double number = (double)t->number, first = 1, second = 1;

    if (o->corrected && o->mean == EMA) first = 1 - tally_math_pow(o->beta1, number);
    if (o->corrected && o->square == EMA) second = 1 - tally_math_pow(o->beta2, number);
    const tally_real keep1 = (tally_real)o->beta1;
    const tally_real gain1 = o->mean == SUM ? 1 : (tally_real)(1 - o->beta1);
    const tally_real keep2 = o->square == SUM ? 1 : (tally_real)o->beta2;
    const tally_real gain2 = o->square == SUM ? 1 : (tally_real)(1 - o->beta2);
    const tally_real step = (tally_real)(t->rate / first);
    /* What the correction of u does to its power. */
    const tally_real scale = (tally_real)(1 / tally_math_pow(second, o->power));
    const tally_real power = (tally_real)o->power, epsilon = (tally_real)o->epsilon;
    const bool greatest = o->greatest;
    tally_real *m = r->state.at[0], *v = r->state.at[1], *u = r->state.at[2];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = g[i] + p.l2 * w[i];

            m[i] = keep1 * m[i] + gain1 * slope;
            v[i] = keep2 * v[i] + gain2 * slope * slope;
            tally_real square = v[i];
            if (greatest) square = u[i] = u[i] > square ? u[i] : square;
            tally_real size =
                is_root ? sqrt(square) : tally_math_pow_real(square, power);
            w[i] -= p.shrink * w[i] + step * m[i] / (size * scale + epsilon);
        }
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const moments *o = r->options;

    if (o->power > 0.5 - 1e-9 && o->power < 0.5 + 1e-9)
        move(r, t, s, true, agreed.values, w);
    else
        move(r, t, s, false, agreed.values, w);
    return TALLY_OK;
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"u", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_moments = {
    .about =
        {.name = "moments",
                .brief = "generalized Adam: each component is an option",
                .paper = "",
                .options = options,
                .options_size = sizeof(moments),
                .slots = slots,
                .brings =
             "rate=0.001\nprovides derived_rate\nif mean=ema square=ema power=0.5 provides adam_steps"},
    .apply = apply,
};
