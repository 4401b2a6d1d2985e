/* momentum.c — steps that remember, in the four forms that papers and libraries use.
 *
 *     buffer      m <- beta m + (1 - damp) g     w <- w - rate m         m_1 = g_1
 *     velocity    m <- beta m - rate g           w <- w + m
 *     ema         m <- beta m + (1 - beta) g     w <- w - rate m
 *     heavyball   w <- w - rate g + beta (w - m)                         m: w before
 *
 * g stands for g + l2 w; each form also subtracts rate decay w.  Polyak, Some Methods
 * of Speeding Up the Convergence of Iteration Methods, 1964 (heavyball).  Buffer is
 * PyTorch's SGD; damping leaves its first gradient alone.  At a constant rate buffer,
 * velocity and heavyball walk the same path and ema is buffer at rate (1 - beta).  They
 * differ when the rate changes: velocity and heavyball keep the old rate in what they
 * remember.
 * State: 1 vector.  Elementwise. */

#include "kernels/machine/subnormals.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>
#include <string.h>

typedef enum form { BUFFER, VELOCITY, EMA, HEAVYBALL } form;

typedef struct momentum {
    int form;
    double beta, damp, l2, decay;
} momentum;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, momentum, form, "buffer", "buffer|velocity|ema|heavyball",
                 "formulation: what the buffer holds, and where the learning "
                 "rate enters"),
    TALLY_OPTION(REAL, momentum, beta, "0.9", "[0, 1)", "momentum factor"),
    TALLY_OPTION(REAL, momentum, damp, "0", "[0, 1]",
                 "dampening of the new gradient, for form=buffer"),
    TALLY_DECAY_OPTIONS(momentum),
    TALLY_END,
};

static tally_status open(tally_rule *r)
{
    const momentum *o = r->options;

    if (o->damp > 0 && o->form != BUFFER)
        return TALLY_FAIL(OPTION, "optimizer momentum: damp=%g requires form=buffer",
                          o->damp);
    return TALLY_OK;
}

/* m <- keep m + gain g,  w <- w - step m: three of the forms. */
typedef struct weights {
    tally_real keep, gain, step;
} weights;

static weights weights_of(const momentum *o, const tally_step *t)
{
    tally_real beta = (tally_real)o->beta, rate = (tally_real)t->rate;

    if (o->form == VELOCITY) return (weights){beta, -rate, -1};
    if (o->form == EMA) return (weights){beta, (tally_real)(1 - o->beta), rate};
    return (weights){beta, t->number == 1 ? 1 : (tally_real)(1 - o->damp), rate};
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const momentum *o = r->options;
    const weights a = weights_of(o, t);
    const tally_real *g = agreed.values;
    tally_real *m = r->state.at[0];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);
    const unsigned mode = tally_subnormals_flush();

    if (o->form == HEAVYBALL && t->number == 1)
        memcpy(m + s.first, w + s.first, s.count * sizeof *m);
    for (tally_stretch p; tally_stretches_next(&all, &p);)
        if (o->form == HEAVYBALL) /* m holds the weights of the step before */
            for (size_t i = p.first; i < p.end; i++) {
                tally_real old = w[i];

                w[i] = old - p.shrink * old - a.step * (g[i] + p.l2 * old) +
                       a.keep * (old - m[i]);
                m[i] = old;
            }
        else
            for (size_t i = p.first; i < p.end; i++) {
                m[i] = a.keep * m[i] + a.gain * (g[i] + p.l2 * w[i]);
                w[i] -= p.shrink * w[i] + a.step * m[i];
            }
    tally_subnormals_restore(mode);
    return TALLY_OK;
}

/* A velocity is the last displacement; heavyball finds that out by itself. */
static void shifted(tally_rule *r, const tally_real *restrict shift)
{
    const momentum *o = r->options;
    tally_real *restrict m = r->state.at[0];

    for (size_t i = 0; o->form == VELOCITY && i < r->layout->length; i++)
        m[i] += shift[i];
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static const char declaration[] =
    "provides derived_rate gradient_steps momentum_sgd\n"
    "if !form=ema provides summed_momentum\n"
    "defines method form\n"
    "if form=heavyball provides displacement_momentum\n"
    "if !form=buffer rejects .damp: damp requires form=buffer";

const tally_rule_ops tally_rule_momentum = {
    .about = {.name = "momentum",
              .brief = "SGD with heavy-ball momentum, in four formulations",
              .paper = "Polyak 1964",
              .options = options,
              .options_size = sizeof(momentum),
              .slots = slots,
              .brings = declaration},
    .open = open,
    .apply = apply,
    .shifted = shifted,
};
