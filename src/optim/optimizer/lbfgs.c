/* lbfgs.c — L-BFGS: limited-memory quasi-Newton.
 *
 *     H_0 = <s, y> / <y, y> of the newest pair
 *     H   = H_0 updated by each pair (s, y), oldest first: implicit, see direction
 *     w <- w - t H g,  t by a line search: quasi_newton.c
 *
 * Liu and Nocedal, On the Limited Memory BFGS Method for Large Scale Optimization,
 * 1989; Nocedal and Wright, Numerical Optimization, 2006, algorithms 7.4 and 7.5.  A
 * pair is used if <s, y> > 1e-10, as in PyTorch.  It works best with full batches,
 * --accumulate 0.
 * State: 2 `history` vectors.  Not elementwise. */

#include "kernels/vector/arrays.h"
#include "kernels/vector/dot.h"
#include "optim/optimizer/quasi_newton.h"
#include "optim/optimizer/rule.h"

#include <stddef.h>

enum { PAIRS, S, Y, SY, HISTORY_MOST = 100 };

typedef struct lbfgs {
    tally_quasi_newton of; /* must be first */
    uint64_t history;
} lbfgs;

static const tally_option options[] = {TALLY_QUASI_NEWTON_OPTIONS,
                                       TALLY_OPTION(COUNT, lbfgs, history, "10",
                                                    "[1, 100]",
                                                    "number of curvature pairs stored"),
                                       TALLY_END};

static tally_status open(tally_rule *r)
{
    const lbfgs *o = r->options;

    TALLY_TRY(tally_state_resize(&r->state, S, o->history * r->layout->length));
    TALLY_TRY(tally_state_resize(&r->state, Y, o->history * r->layout->length));
    TALLY_TRY(tally_state_resize(&r->state, SY, o->history));
    return tally_quasi_newton_open(r);
}

/* Curvature pair k = 0, 1, ..., in a ring buffer. */
typedef struct pair {
    tally_real *s, *y, *sy;
} pair;

static pair pair_at(const tally_rule *r, uint64_t k)
{
    const lbfgs *o = r->options;
    size_t place = k % o->history, first = place * r->layout->length;

    return (pair){(tally_real *)r->state.at[S] + first,
                  (tally_real *)r->state.at[Y] + first,
                  (tally_real *)r->state.at[SY] + place};
}

static void direction(tally_rule *r, const tally_real *g, tally_real *d)
{
    const lbfgs *o = r->options;
    const uint64_t end = (uint64_t) * (const double *)r->state.at[PAIRS];
    const uint64_t first = end > o->history ? end - o->history : 0;
    size_t n = r->layout->length;
    double alpha[HISTORY_MOST];

    tally_vector_scale(-1, g, n, d);
    if (end == 0) return;
    for (uint64_t k = end; k-- > first;) {
        pair p = pair_at(r, k);

        alpha[k - first] = tally_long_dot(p.s, d, n) / (double)*p.sy;
        tally_vector_add((tally_real)-alpha[k - first], p.y, n, d);
    }
    pair newest = pair_at(r, end - 1);
    const tally_real scale =
        (tally_real)((double)*newest.sy / tally_long_dot(newest.y, newest.y, n));

    tally_vector_scale(scale, d, n, d);
    for (uint64_t k = first; k < end; k++) {
        pair p = pair_at(r, k);
        const double beta = tally_long_dot(p.y, d, n) / (double)*p.sy;

        tally_vector_add((tally_real)(alpha[k - first] - beta), p.s, n, d);
    }
}

static void update(tally_rule *r, const tally_real *s, const tally_real *y,
                   tally_real *workspace)
{
    size_t n = r->layout->length;
    double *pairs = r->state.at[PAIRS], sy = tally_long_dot(s, y, n);
    pair next = pair_at(r, (uint64_t)*pairs);

    (void)workspace;
    if (!(sy > 1e-10)) return;
    tally_vector_copy(s, n, next.s);
    tally_vector_copy(y, n, next.y);
    *next.sy = (tally_real)sy;
    *pairs += 1;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span span,
                          tally_real *w, tally_view agreed)
{
    (void)span;
    return tally_quasi_newton_apply(r, t, &(tally_curvature){direction, update},
                                    agreed.values, w);
}

static const tally_slot slots[] = {
    TALLY_QUASI_NEWTON_SLOT,
    {"s",  TALLY_SHARED, TALLY_OWN_LENGTH},
    {"y",  TALLY_SHARED, TALLY_OWN_LENGTH},
    {"sy", TALLY_SHARED, TALLY_OWN_LENGTH},
    TALLY_END
};

const tally_rule_ops tally_rule_lbfgs = {
    .about = {.name = "lbfgs",
              .brief = "L-BFGS: limited-memory quasi-Newton with a line search",
              .paper = "Liu and Nocedal 1989",
              .options = options,
              .options_size = sizeof(lbfgs),
              .slots = slots,
              .brings = "rate=1"},
    .whole = true,
    .asks = true,
    .open = open,
    .apply = apply,
    .close = tally_quasi_newton_close,
};
