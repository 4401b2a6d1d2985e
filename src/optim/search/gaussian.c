/* gaussian.c — Bayesian optimisation: maximizes the expected improvement under a
 * Gaussian process of the losses.
 *
 *     EI(x) = (f - m(x) - xi) Phi(z) + s(x) phi(z),   z = (f - m(x) - xi) / s(x)
 *
 * with f the best loss, m and s the mean and standard deviation at x.  Jones, Schonlau
 * and Welch 1998; Snoek et al. 2012, arXiv:1206.2944.  A running trial enters with the
 * mean of all losses, so that no other is placed at the same point (Ginsbourger et al.
 * 2010, the constant liar).  Unlike in Snoek et al., length scales are fitted, not
 * marginalized, and losses are log-transformed. */

#include "kernels/random/random.h"
#include "optim/search/gp.h"
#include "optim/search/search.h"

#include <math.h>
#include <string.h>

typedef struct gaussian {
    uint64_t first;
    double xi;
} gaussian;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, gaussian, first, "0", "[0, inf)",
                 "initial random trials; 0: 2 plus the number of ranges"),
    TALLY_OPTION(REAL, gaussian, xi, "0.01", "[0, inf)",
                 "exploration margin, in standard deviations of the losses"),
    TALLY_END};

enum { DRAWN = 600, NEAR = 200, STEPS = 30 };

/* The state of one proposal. */
typedef struct choice {
    const tally_search *search;
    tally_gp gp;
    double best, margin; /* in the units of the transformed losses */
    size_t trial;
    uint64_t draws;
} choice;

static double next_uniform(choice *c)
{
    return tally_random_uniform(c->search->seed, TALLY_FOR_TRIALS, c->trial,
                                TALLY_RANGES_MOST + c->draws++);
}

static double expected_improvement(const choice *c, const double *x)
{
    double s, m = tally_gp_predict(&c->gp, x, &s);
    double gain = c->best - m - c->margin;

    if (!(s > 0)) return fmax(gain, 0);
    double z = gain / s;
    return gain * erfc(-z * M_SQRT1_2) / 2 + s * exp(-z * z / 2) / sqrt(2 * M_PI);
}

/* at <- x if its expected improvement exceeds *most.  Categorical coordinates move to the
 * centers that tally_search_start will use. */
static void keep_better(const choice *c, double *x, double *at, double *most)
{
    for (size_t d = 0; d < c->search->range_count; d++)
        x[d] = tally_range_snap(&c->search->ranges[d], x[d]);
    double gain = expected_improvement(c, x);

    if (gain <= *most) return;
    *most = gain;
    memcpy(at, x, c->search->range_count * sizeof *at);
}

/* x <- `from`, moved by up to `radius` per coordinate.  Categories are redrawn with
 * that probability. */
static void perturb(choice *c, const double *from, double radius, double *x)
{
    const tally_search *s = c->search;

    for (size_t d = 0; d < s->range_count; d++) {
        double by = next_uniform(c);

        if (s->ranges[d].count)
            x[d] = by < radius ? next_uniform(c) : from[d];
        else
            x[d] = fmin(fmax(from[d] + radius * (2 * by - 1), 0), 1);
    }
}

/* Tries random points in the cube, then points around the best trial, then refines the
 * best candidate by local search. */
static void maximize_improvement(choice *c, double *at)
{
    const tally_search *s = c->search;
    const tally_trial *best = tally_search_best(s);
    double x[TALLY_RANGES_MOST], most = -1, radius = 0.1;

    for (int i = 0; i < DRAWN; i++) {
        for (size_t d = 0; d < s->range_count; d++)
            x[d] = next_uniform(c);
        keep_better(c, x, at, &most);
    }
    for (int i = 0; best && i < NEAR; i++) {
        perturb(c, best->at, i % 2 ? 0.1 : 0.02, x);
        keep_better(c, x, at, &most);
    }
    for (int i = 0; i < STEPS * (int)s->range_count; i++) {
        double before = most;

        perturb(c, at, radius, x);
        keep_better(c, x, at, &most);
        radius *= most > before ? 1.2 : 0.93;
    }
}

/* Appends the running trials to the finished ones, to which p is fitted. */
static void add_pending(const tally_search *s, tally_gp *p)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->trials[i].state != TALLY_TRIAL_RUNNING) continue;
        memcpy(p->x + p->count * p->dims, s->trials[i].at, p->dims * sizeof *p->x);
        p->y[p->count++] = p->mean;
    }
}

static double deviation(const double *y, size_t n, double *least)
{
    double mean = 0, square = 0;

    *least = y[0];
    for (size_t i = 0; i < n; i++) {
        mean += y[i] / (double)n;
        *least = fmin(*least, y[i]);
    }
    for (size_t i = 0; i < n; i++)
        square += (y[i] - mean) * (y[i] - mean) / (double)n;
    return sqrt(square);
}

static tally_status propose(tally_search *s, size_t i)
{
    const gaussian *o = s->options;
    uint64_t first = o->first ? o->first : 2 + s->range_count;
    TALLY_SCOPED_ARENA arena = {0};
    choice c = {.search = s, .trial = i};

    TALLY_TRY(tally_search_draw(s, i));
    TALLY_TRY(tally_gp_open(&c.gp, s, &arena));
    if (c.gp.count < first) return TALLY_OK;
    tally_loss_transform_fit(c.gp.y, c.gp.count);
    c.margin = o->xi * deviation(c.gp.y, c.gp.count, &c.best);
    TALLY_TRY(tally_gp_fit(&c.gp));
    add_pending(s, &c.gp);
    TALLY_TRY(tally_gp_condition(&c.gp));
    maximize_improvement(&c, s->trials[i].at);
    return TALLY_OK;
}

const tally_search_ops tally_search_gaussian = {
    .about =
        {.name = "gaussian",
                .brief =
             "Bayesian optimization: Gaussian process with expected improvement", //
         .paper = "Snoek et al. 2012, arXiv:1206.2944",
                .options = options,
                .options_size = sizeof(gaussian)},
    .propose = propose,
};
