/* wolfe.c — a line search for the strong Wolfe conditions.
 *
 *     f(t) <= f(0) + 1e-4 t f'(0)      sufficient decrease
 *     |f'(t)| <= 0.9 |f'(0)|           curvature
 *
 * Nocedal and Wright, Numerical Optimization, 2006, algorithms 3.5 (bracketing) and 3.6
 * (zoom), with the cubic of equation 3.59.  Steps are limited as in PyTorch's L-BFGS,
 * so that trajectories can be compared. */

#include "optim/optimizer/wolfe.h"

#include <math.h>

enum { MAX_EVALUATIONS = 25 }; /* beyond the first */

typedef struct search {
    const tally_line *line;
    tally_line_point start;
    int evaluations;
} search;

static tally_status evaluate(search *x, double t, tally_line_point *at)
{
    at->t = t;
    x->evaluations++;
    return x->line->evaluate(x->line->context, t, &at->f, &at->slope);
}

/* A non-finite value fails too. */
static bool fails_armijo(const search *x, const tally_line_point *at)
{
    return !(at->f <= x->start.f + 1e-4 * at->t * x->start.slope);
}

static bool meets_curvature(const search *x, const tally_line_point *at)
{
    return fabs(at->slope) <= -0.9 * x->start.slope;
}

/* The minimizer of the interpolating cubic, clamped to the bounds; their midpoint if it
 * has none. */
static double cubic_minimum(const tally_line_point *a, const tally_line_point *b,
                            double least, double most)
{
    const tally_line_point *left = a->t <= b->t ? a : b, *right = a->t <= b->t ? b : a;
    double d1 =
        left->slope + right->slope - 3 * (left->f - right->f) / (left->t - right->t);
    double d2 = sqrt(d1 * d1 - left->slope * right->slope);
    double t = right->t - (right->t - left->t) * (right->slope + d2 - d1) /
                              (right->slope - left->slope + 2 * d2);

    if (isnan(t)) return (least + most) / 2;
    return fmin(fmax(t, least), most);
}

/* Extends the step until a minimum lies between *low, which has sufficient decrease,
 * and *high.  *done: *low meets both conditions. */
static tally_status bracket(search *x, double first, tally_line_point *low,
                            tally_line_point *high, bool *done)
{
    tally_line_point at;

    *low = x->start;
    TALLY_TRY(evaluate(x, first, &at));
    while (x->evaluations <= MAX_EVALUATIONS) {
        *high = at;
        if (fails_armijo(x, &at) || (x->evaluations > 2 && at.f >= low->f))
            return TALLY_OK;
        *high = *low;
        *low = at;
        *done = meets_curvature(x, &at);
        if (*done || at.slope >= 0) return TALLY_OK;
        double t = cubic_minimum(high, low, at.t + 0.01 * (at.t - high->t), 10 * at.t);

        TALLY_TRY(evaluate(x, t, &at));
    }
    return TALLY_OK;
}

/* A step inside the bracket, never twice in a row within a tenth of an end. */
static double next_trial(const tally_line_point *low, const tally_line_point *high,
                         bool *close)
{
    double least = fmin(low->t, high->t), most = fmax(low->t, high->t);
    double margin = 0.1 * (most - least), t = cubic_minimum(low, high, least, most);
    bool again = *close || t >= most || t <= least;

    *close = fmin(most - t, t - least) < margin;
    if (!*close || !again) return t;
    *close = false;
    return most - t < t - least ? most - margin : least + margin;
}

tally_status tally_wolfe(const tally_line *line, double first, double reach,
                         tally_line_point *at)
{
    search x = {.line = line, .start = *at};
    tally_line_point high = *at, next;
    bool done = false, close = false;

    TALLY_TRY(bracket(&x, first, at, &high, &done));
    while (!done && x.evaluations <= MAX_EVALUATIONS &&
           fabs(high.t - at->t) * reach >= 1e-9) {
        TALLY_TRY(evaluate(&x, next_trial(at, &high, &close), &next));
        if (fails_armijo(&x, &next) || next.f >= at->f) {
            high = next;
            continue;
        }
        done = meets_curvature(&x, &next);
        if (next.slope * (high.t - at->t) >= 0) high = *at;
        *at = next;
    }
    return TALLY_OK;
}
