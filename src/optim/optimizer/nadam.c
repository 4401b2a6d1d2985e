/* nadam.c — Adam that looks ahead as Nesterov does, with a momentum that grows.
 *
 *     g <- g + l2 w
 *     m <- beta1 m + (1 - beta1) g
 *     v <- beta2 v + (1 - beta2) g^2
 *     mu_t = beta1 (1 - 0.96^(t psi) / 2),    P_t = mu_1 ... mu_t
 *     n = (1 - mu_t) / (1 - P_t) g + mu_{t+1} / (1 - P_{t+1}) m
 *     w <- w - rate decay w - rate n / (sqrt(v / (1 - beta2^t)) + epsilon)
 *
 * Dozat, Incorporating Nesterov Momentum into Adam, 2016, Algorithm 2 with its
 * schedule of the momentum.  PyTorch 1.13 has one mu too many in P_{t+1}; this is the
 * corrected form (its pull request 92699).  P_t follows from the step's number: what
 * the rule keeps of it is a cache, so that spans may come in any order.
 * State: 2 vectors.  Elementwise. */

#include "kernels/vector/elementary.h"
#include "optim/optimizer/decay.h"
#include "optim/optimizer/rule.h"
#include "optim/optimizer/two_moments.h"

#include <stddef.h>
#include <stdlib.h>
#include <tgmath.h>

typedef struct nadam {
    tally_two_moments adam; /* must be first */
    double psi;
} nadam;

static const tally_option options[] = {
    TALLY_BETA_OPTIONS,
    TALLY_OPTION(REAL, nadam, psi, "0.004", "[0, inf)",
                 "momentum decay: how fast momentum grows from beta1 / 2 to beta1"),
    TALLY_EPSILON_OPTION,
    TALLY_DECAY_OPTIONS(tally_two_moments),
    TALLY_END,
};

/* Where the product stands: a cache, not state. */
typedef struct sequence {
    uint64_t t;
    double product;
} sequence;

static double momentum_at(const nadam *o, uint64_t t)
{
    return o->adam.beta1 * (1 - tally_math_pow(0.96, (double)t * o->psi) / 2);
}

/* Always multiplied from 1 up: the same bits after a resume. */
static double product_at(sequence *q, const nadam *o, uint64_t t)
{
    if (q->t == 0 || t < q->t) *q = (sequence){0, 1};
    while (q->t < t)
        q->product *= momentum_at(o, ++q->t);
    return q->product;
}

static tally_status open(tally_rule *r)
{
    r->inner = calloc(1, sizeof(sequence));
    return r->inner ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for optimizer nadam");
}

static void close(tally_rule *r)
{
    free(r->inner);
}

/* now, ahead: what g and m weigh in the step, the rate included. */
static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *restrict w, tally_view agreed)
{
    const nadam *o = r->options;
    const tally_two_moments_weights a = tally_two_moments_weights_of(&o->adam, t);
    const double mu = momentum_at(o, t->number), next = momentum_at(o, t->number + 1);
    const double product = product_at(r->inner, o, t->number);
    const tally_real now = (tally_real)(t->rate * (1 - mu) / (1 - product));
    const tally_real ahead = (tally_real)(t->rate * next / (1 - product * next));
    tally_real *m = r->state.at[0], *v = r->state.at[1];
    tally_stretches all =
        tally_stretches_of(r->layout, s, o->adam.l2, t->rate * o->adam.decay);

    for (tally_stretch p; tally_stretches_next(&all, &p);)
        for (size_t i = p.first; i < p.end; i++) {
            tally_real slope = agreed.values[i] + p.l2 * w[i];

            m[i] = a.beta1 * m[i] + a.rest1 * slope;
            v[i] = a.beta2 * v[i] + a.rest2 * slope * slope;
            w[i] -= p.shrink * w[i] +
                    (now * slope + ahead * m[i]) / (sqrt(v[i]) * a.root + a.epsilon);
        }
    return TALLY_OK;
}

const tally_rule_ops tally_rule_nadam = {
    .about = {.name = "nadam",
              .brief = "NAdam: Adam with Nesterov momentum",
              .paper = "Dozat 2016",
              .options = options,
              .options_size = sizeof(nadam),
              .slots = tally_two_moments_slots,
              .brings = "rate=0.001\nprovides derived_rate adam_steps"},
    .open = open,
    .apply = apply,
    .close = close,
};
