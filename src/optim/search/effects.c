/* effects.c — first-order Sobol indices from the Gaussian process of search gaussian.
 *
 *     share_d = Var_{x_d}( E[ m(x) | x_d ] ) / Var( m(x) )
 *
 * with m the mean of the process and x uniform over the cube (Sobol 1993; Hutter et al.
 * 2014 do the same with a forest).  The remaining variance is due to interactions. */

#include "optim/search/effects.h"

#include "kernels/random/random.h"
#include "optim/search/gp.h"

#include <math.h>

enum { OTHERS = 256, ENDED_LEAST = 6 };

static double mean_of(const double *v, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += v[i];
    return sum / (double)n;
}

static double variance_of(const double *v, size_t n)
{
    double mean = mean_of(v, n), sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += (v[i] - mean) * (v[i] - mean);
    return sum / (double)n;
}

/* x <- a random point of the unit cube. */
static void draw(const tally_search *s, size_t i, double *x)
{
    for (size_t d = 0; d < s->range_count; d++)
        x[d] = tally_range_snap(
            &s->ranges[d],
            tally_random_uniform(s->seed, TALLY_FOR_TRIALS, UINT64_MAX - i, d));
}

/* loss <- the mean of m at each grid position of range d, over the other ranges. */
static void find_one(const tally_search *s, const tally_gp *p, size_t d,
                     double loss[TALLY_EFFECT_PLACES])
{
    double x[TALLY_RANGES_MOST], at[OTHERS];

    for (size_t i = 0; i < TALLY_EFFECT_PLACES; i++) {
        for (size_t k = 0; k < OTHERS; k++) {
            draw(s, k, x);
            x[d] =
                tally_range_snap(&s->ranges[d], (double)i / (TALLY_EFFECT_PLACES - 1));
            at[k] = tally_gp_predict(p, x, NULL);
        }
        loss[i] = mean_of(at, OTHERS);
    }
}

static double whole_variance(const tally_search *s, const tally_gp *p)
{
    double x[TALLY_RANGES_MOST], at[4 * OTHERS];

    for (size_t k = 0; k < 4 * OTHERS; k++) {
        draw(s, k, x);
        at[k] = tally_gp_predict(p, x, NULL);
    }
    return variance_of(at, 4 * OTHERS);
}

tally_status tally_effects_find(const tally_search *s, tally_effect *effects,
                                bool *known)
{
    TALLY_SCOPED_ARENA arena = {0};
    tally_gp p;

    *known = false;
    TALLY_TRY(tally_gp_open(&p, s, &arena));
    *known = p.count >= ENDED_LEAST && variance_of(p.y, p.count) > 0;
    if (!*known) return TALLY_OK;
    tally_loss_transform view = tally_loss_transform_fit(p.y, p.count);

    TALLY_TRY(tally_gp_fit(&p));
    double whole = whole_variance(s, &p);
    for (size_t d = 0; d < s->range_count; d++) {
        tally_effect *e = &effects[d];

        find_one(s, &p, d, e->loss);
        e->share =
            whole > 0 ? fmin(variance_of(e->loss, TALLY_EFFECT_PLACES) / whole, 1) : 0;
        for (size_t i = 0; i < TALLY_EFFECT_PLACES; i++)
            e->loss[i] = tally_loss_transform_invert(view, e->loss[i]);
    }
    return TALLY_OK;
}
