/* third_order.c — gradient descent that escapes saddle points, also degenerate ones.
 *
 *     |g| > still    w <- w - rate g
 *     else           a unit escape direction, then the longest of reach, reach / 2, ...
 *                    at which the loss is lower
 *
 * The search starts from `draws` random directions.  Positive curvature is removed from
 * each by u <- u - H u / c, with c the largest curvature seen.  A direction of negative
 * curvature is an escape direction.  If the curvature is zero, the third derivative
 * decides,
 *
 *     T(u, u, .) = (H(w + h u) u - H(w - h u) u) / 2h
 *     u <- 2 |T(u, u, .)| u - T(u, u, .), normalized
 *
 * and the direction is the one for which T(u, u, u) is most negative.
 *
 * Anandkumar and Ge, Efficient Approaches for Escaping Higher Order Saddle Points in
 * Non-convex Optimization, 2016, arXiv:1602.05908: after algorithm 2.  Departures:
 * plain descent instead of cubic Newton steps while there is a gradient; the Hessian's
 * null space is found with Hessian-vector products, without forming the matrix.
 * State: none. */

#include "kernels/random/random.h"
#include "kernels/vector/dot.h"
#include "optim/optimizer/rule.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct third_order {
    double still, reach;
    uint64_t draws, rounds;
} third_order;

static const tally_option options[] = {
    TALLY_OPTION(REAL, third_order, still, "1e-4", "(0, inf)",
                 "gradient norm below which an escape direction is sought"),
    TALLY_OPTION(REAL, third_order, reach, "1", "(0, inf)",
                 "length of the first trial step along the escape direction"),
    TALLY_OPTION(COUNT, third_order, draws, "4", "[1, 1000]",
                 "number of random starting directions"),
    TALLY_OPTION(COUNT, third_order, rounds, "20", "[1, 1000]",
                 "maximum Hessian-vector products to refine each direction"),
    TALLY_END};

/* r->inner holds the vectors of a search. */
static tally_status open(tally_rule *r)
{
    r->inner = tally_allocate(r->layout->length, 5 * sizeof(tally_real));
    if (r->inner) return TALLY_OK;
    return TALLY_FAIL(MEMORY, "no memory for optimizer third_order");
}

static void close(tally_rule *r)
{
    free(r->inner);
}

/* One search for an escape direction. */
typedef struct search {
    const third_order *o;
    const tally_oracle *oracle;
    const tally_real *w;
    size_t n;
    tally_real *u, *product, *other, *at, *best; /* as long as the weights */
} search;

/* v <- v / |v|; false when v is 0 or not finite. */
static bool normalise(tally_real *v, size_t n)
{
    double norm = sqrt(tally_dot(v, v, n));

    if (!(norm > 0) || !isfinite(norm)) return false;
    for (size_t i = 0; i < n; i++)
        v[i] = (tally_real)((double)v[i] / norm);
    return true;
}

static void random_direction(const search *x, uint64_t step, uint64_t k)
{
    tally_real *u = x->u;
    double pair[2];

    for (size_t i = 0; i < x->n; i++) {
        if (i % 2 == 0) tally_random_normal(step, TALLY_FOR_ESCAPE, k, i / 2, pair);
        u[i] = (tally_real)pair[i % 2];
    }
    normalise(u, x->n);
}

/* Removes positive curvature from u.  *curve <- <u, H u>, or 0 if that is only
 * noise. */
static tally_status remove_positive_curvature(const search *x, double *curve)
{
    tally_real *u = x->u, *hu = x->product;
    double greatest = 0;

    for (uint64_t k = 0; k < x->o->rounds; k++) {
        TALLY_TRY(x->oracle->curve(x->oracle->context, x->w, u, hu));
        greatest = fmax(greatest, sqrt(tally_dot(hu, hu, x->n)));
        *curve = tally_dot(u, hu, x->n);
        if (!(greatest > x->o->still)) break;
        for (size_t i = 0; i < x->n; i++)
            u[i] -= (tally_real)((double)hu[i] / greatest);
        if (!normalise(u, x->n)) break;
    }
    if (fabs(*curve) <= x->o->still) *curve = 0;
    return TALLY_OK;
}

/* product <- T(u, u, .); *third <- T(u, u, u) */
static tally_status differentiate(const search *x, double *third)
{
    const double h = 1e-2 * x->o->reach;
    tally_real *u = x->u, *up = x->product, *down = x->other;

    for (int side = 1; side >= -1; side -= 2) {
        for (size_t i = 0; i < x->n; i++)
            x->at[i] = x->w[i] + (tally_real)(side * h) * u[i];
        TALLY_TRY(x->oracle->curve(x->oracle->context, x->at, u, side > 0 ? up : down));
    }
    for (size_t i = 0; i < x->n; i++)
        up[i] = (tally_real)(((double)up[i] - (double)down[i]) / (2 * h));
    *third = tally_dot(u, up, x->n);
    return TALLY_OK;
}

/* Rotates u toward the most negative third derivative. */
static tally_status descend_third(const search *x, double *third)
{
    tally_real *u = x->u, *slope = x->product;

    for (uint64_t k = 0; k < x->o->rounds; k++) {
        TALLY_TRY(differentiate(x, third));
        const tally_real keep = (tally_real)(2 * sqrt(tally_dot(slope, slope, x->n)));

        for (size_t i = 0; i < x->n; i++)
            u[i] = keep * u[i] - slope[i];
        if (!normalise(u, x->n)) break;
    }
    return TALLY_OK;
}

/* x->best <- the steepest escape direction; *descent <- its derivative, below
 * 0. */
static tally_status find_escape(const search *x, uint64_t step, double *descent)
{
    bool curved = false;

    *descent = 0;
    for (uint64_t k = 0; k < x->o->draws; k++) {
        double rate = 0;

        random_direction(x, step, k);
        TALLY_TRY(remove_positive_curvature(x, &rate));
        bool curves = rate < 0;
        if (!curves && curved) continue;
        if (!curves) TALLY_TRY(descend_third(x, &rate));
        if (curves == curved && rate >= *descent) continue;
        curved = curves;
        *descent = rate;
        memcpy(x->best, x->u, x->n * sizeof *x->u);
    }
    return TALLY_OK;
}

/* w <- w + t best for the longest t that lowers the loss, to either side. */
static tally_status escape(const search *x, tally_real *w)
{
    double now, there;

    TALLY_TRY(x->oracle->slope(x->oracle->context, NULL, NULL, &now));
    for (int halved = 0; halved < 20; halved++)
        for (int side = 1; side >= -1; side -= 2) {
            double t = ldexp(x->o->reach, -halved);

            for (size_t i = 0; i < x->n; i++)
                x->at[i] = w[i] + (tally_real)(side * t) * x->best[i];
            TALLY_TRY(x->oracle->slope(x->oracle->context, x->at, x->other, &there));
            if (!(there < now)) continue;
            memcpy(w, x->at, x->n * sizeof *w);
            return TALLY_OK;
        }
    return TALLY_OK;
}

static tally_status apply(tally_rule *r, const tally_step *t, tally_span s,
                          tally_real *w, tally_view agreed)
{
    const third_order *o = r->options;
    const size_t n = s.count;
    tally_real *v = r->inner;
    const search x = {o, t->oracle, w, n, v, v + n, v + 2 * n, v + 3 * n, v + 4 * n};
    const tally_real rate = (tally_real)t->rate;
    double norm = sqrt(tally_dot(agreed.values, agreed.values, s.count)), descent = 0;

    for (size_t i = 0; i < s.count; i++)
        w[i] -= rate * agreed.values[i];
    if (norm > o->still || !(t->rate > 0)) return TALLY_OK;
    TALLY_TRY(find_escape(&x, t->number, &descent));
    return descent < 0 ? escape(&x, w) : TALLY_OK;
}

const tally_rule_ops tally_rule_third_order = {
    .about =
        {.name = "third_order",
                .brief =
             "gradient descent that escapes saddle points, also degenerate ones", //
         .paper = "arXiv:1602.05908",
                .options = options,
                .options_size = sizeof(third_order),
                .brings = "provides hessian_steps"},
    .whole = true,
    .asks = true,
    .open = open,
    .apply = apply,
    .close = close,
};
