/* regret.c — the regret of a run against the best fixed weights.
 *
 *     R_T = sum over t of f_t(w_t) - T min over w of f(w)
 *
 * f_t(w_t) is the loss of a step's batch before the update; the training loss f stands
 * for the mean of all f_t, which is exact after whole epochs.  Zinkevich, Online Convex
 * Programming and Generalized Infinitesimal Gradient Ascent, 2003: online gradient
 * descent with learning rates D / (G sqrt(t)) has R_T <= 1.5 G D sqrt(T) where f is
 * convex.  The minimum is approached by L-BFGS from the current weights, so the figure
 * is a lower bound. */

#include "tally/rule.h"

#include "optim/optimizer/rule.h"
#include "train/research/probe/probe.h"

#include <math.h>
#include <string.h>

typedef struct regret {
    tally_probe_terms terms; /* must be first */
    uint64_t search;
} regret;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("0"),
    TALLY_OPTION(COUNT, regret, search, "20", "[0, 1e6]",
                 "L-BFGS steps to find the best fixed weights"),
    TALLY_END,
};

/* Answers the optimizer's requests for further losses and gradients. */
typedef struct oracle_state {
    tally_surface *s;
    double loss; /* at the current weights */
} oracle_state;

static tally_status evaluate(void *context, const tally_real *at, tally_real *g,
                             double *loss)
{
    oracle_state *x = context;

    if (at) return tally_surface_slope(x->s, at, g, loss);
    *loss = x->loss;
    return TALLY_OK;
}

/* w: weights, a gradient and a scratch vector.  *least <- the lowest loss seen. */
static tally_status descend(const regret *o, tally_surface *s, tally_rule *rule,
                            tally_real *w, double *least)
{
    size_t n = s->f->layout.length;
    oracle_state x = {.s = s};
    const tally_oracle oracle = {.slope = evaluate, .context = &x};

    for (uint64_t k = 0;; k++) {
        const tally_step t = {.number = k + 1, .rate = 1, .oracle = &oracle};

        TALLY_TRY(tally_surface_slope(s, w, w + n, &x.loss));
        *least = fmin(*least, x.loss);
        if (k == o->search) return TALLY_OK;
        TALLY_TRY(tally_rule_apply(rule, &t, (tally_span){0, n}, w,
                                   (tally_view){.values = w + n}, w + 2 * n));
    }
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const regret *o = options_;
    size_t n = s->f->layout.length;
    double least = (double)INFINITY, steps = (double)s->steps;
    tally_rule rule = {0};
    TALLY_SCOPED tally_real *w = NULL;

    TALLY_TRY(tally_surface_room(s, 3, &w));
    memcpy(w, s->w, n * sizeof *w);
    tally_status status =
        tally_agree(s->comm, tally_rule_open(&rule, "lbfgs", &s->f->layout));
    if (!status) status = descend(o, s, &rule, w, &least);
    tally_rule_close(&rule);
    TALLY_TRY(status);
    tally_tell(finding, "regret", s->paid - steps * least);
    tally_tell(finding, "a_step", s->paid / steps - least);
    tally_tell(finding, "best_loss", least);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_regret = {
    .about = {.name = "regret",
              .brief = "cumulative loss relative to the best fixed weights",
              .paper = "Zinkevich 2003",
              .options = options,
              .options_size = sizeof(regret)},
    .measure = measure,
    .follows = true,
};
