/* nesterov.c — momentum that looks ahead before it takes the gradient.
 *
 *     buffer      g at w           m <- beta m + g             w <- w - rate n,
 *                                                            n = g + beta m
 *     lookahead   g at w + beta m  m <- beta m - rate g        w <- w + m
 *     ema         g at w - rate m  m <- beta m + (1 - beta) g  w <- w - rate m
 *     convex      lookahead with beta_k = (t_{k-1} - 1) / t_k,
 *                 t_1 = 1, t_{k+1} = (1 + sqrt(1 + 4 t_k^2)) / 2
 *
 * g stands for g + l2 x at the point x where it is taken; each form also subtracts rate
 * decay w.  Nesterov, A Method of Solving a Convex Programming Problem with Convergence
 * Rate O(1/k^2), 1983 (convex: its y_k is the point looked at, its x_k is w, m is
 * x_k - x_{k-1}); Sutskever et al., On the Importance of Initialization and Momentum in
 * Deep Learning, 2013 (lookahead).  Buffer is PyTorch's: its w is the point that
 * lookahead looks at.
 * State: 1 vector; t_k is a function of the step's number.  Elementwise. */

#include "kernels/vector/arrays.h"
#include "kernels/vector/descent.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"

#include <math.h>
#include <stddef.h>
#include <stdlib.h>

typedef enum form { BUFFER, LOOKAHEAD, EMA, CONVEX } form;

typedef struct nesterov {
    int form;
    double beta, l2, decay;
} nesterov;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, nesterov, form, "buffer", "buffer|lookahead|ema|convex",
                 "formulation: what the buffer holds, and where the gradient is "
                 "evaluated"),
    TALLY_OPTION(REAL, nesterov, beta, "0.9", "[0, 1)",
                 "momentum factor; form=convex has its own schedule"),
    TALLY_DECAY_OPTIONS(nesterov),
    TALLY_END,
};

/* Where the sequence of the convex form stands: a cache, not state. */
typedef struct sequence {
    uint64_t k;
    double t, beta;
} sequence;

static double beta_at(sequence *q, uint64_t k)
{
    if (k < q->k || q->k == 0) *q = (sequence){1, 1, 0};
    while (q->k < k) {
        double next = (1 + sqrt(1 + 4 * q->t * q->t)) / 2;

        *q = (sequence){q->k + 1, next, (q->t - 1) / next};
    }
    return q->beta;
}

static tally_status open(tally_rule *r)
{
    r->inner = calloc(1, sizeof(sequence));
    return r->inner ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for optimizer nesterov");
}

static void close(tally_rule *r)
{
    free(r->inner);
}

typedef tally_nesterov_weights weights;

static weights weights_of(const tally_rule *r, const tally_step *t)
{
    const nesterov *o = r->options;
    double sure = o->form == CONVEX ? beta_at(r->inner, t->number) : o->beta;
    tally_real beta = (tally_real)sure, rate = (tally_real)t->rate;

    if (o->form == BUFFER) return tally_nesterov_buffer(beta, rate);
    if (o->form == EMA) return (weights){-rate, beta, (tally_real)(1 - sure), rate, 0};
    return (weights){beta, beta, -rate, -1, 0};
}

static tally_status place(tally_rule *r, const tally_step *t, const tally_real *w,
                          tally_real *at)
{
    tally_vector_copy(w, r->layout->length, at);
    tally_vector_add(weights_of(r, t).ahead, r->state.at[0], r->layout->length, at);
    return TALLY_OK;
}

static tally_status apply_part(tally_rule *r, const tally_step *t, tally_span s,
                               tally_real *restrict w, tally_view agreed)
{
    const nesterov *o = r->options;
    const weights a = weights_of(r, t);
    tally_real *m = r->state.at[0];
    tally_stretches all = tally_stretches_of(r->layout, s, o->l2, t->rate * o->decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++)
            w[i] =
                tally_nesterov_step(a, w[i], agreed.values[i], &m[i], p.l2, p.shrink);
    return TALLY_OK;
}

/* The sequence is advanced first, so that the threads only read it. */
static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    weights_of(r, t);
    return tally_rule_share(apply_part, r, t, s, w, agreed);
}

/* Where m is x_k - x_{k-1}. */
static void shifted(tally_rule *r, const tally_real *restrict shift)
{
    const nesterov *o = r->options;
    tally_real *restrict m = r->state.at[0];

    if (o->form != LOOKAHEAD && o->form != CONVEX) return;
    for (size_t i = 0; i < r->layout->length; i++)
        m[i] += shift[i];
}

static const tally_slot slots[] = {
    {"m", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

const tally_rule_ops tally_rule_nesterov = {
    .about = {.name = "nesterov",
              .brief = "SGD with Nesterov momentum, in four formulations",
              .paper = "Nesterov 1983; Sutskever et al. 2013",
              .options = options,
              .options_size = sizeof(nesterov),
              .slots = slots,
              .brings = "provides derived_rate gradient_steps momentum_sgd\n"
                        "if !form=ema provides summed_momentum\n"
                        "defines method form\n"
                        "if form=buffer|lookahead|ema uses beta\n"
                        "if form=buffer provides gradient_at_weights"},
    .open = open,
    .place = place,
    .apply = apply,
    .close = close,
    .shifted = shifted,
};
