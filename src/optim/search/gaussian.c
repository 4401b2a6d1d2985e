/* gaussian.c — Bayesian optimisation: maximizes the expected improvement under a
 * Gaussian process of the losses.
 *
 *     EI(x) = (f - m(x) - xi) Phi(z) + s(x) phi(z),   z = (f - m(x) - xi) / s(x)
 *
 * with f the best loss, m and s the mean and standard deviation at x.  Jones, Schonlau
 * and Welch 1998; Snoek et al. 2012, arXiv:1206.2944.  A running trial enters with the
 * mean of all losses, so that no other is placed at the same point (Ginsbourger et al.
 * 2010, the constant liar). */

#include "kernels/random/random.h"
#include "optim/search/gp.h"
#include "optim/search/search.h"

#include <math.h>
#include <stdlib.h>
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

/* at <- x if its expected improvement exceeds *most. */
static void keep_better(const choice *c, const double *x, double *at, double *most)
{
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

/* Moves categorical coordinates to the centers that tally_search_start will use. */
static void snap_categories(const tally_search *s, double *x)
{
    for (size_t d = 0; d < s->range_count; d++) {
        int words = s->ranges[d].count;

        if (words) x[d] = (fmin(floor(x[d] * words), words - 1) + 0.5) / words;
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
        snap_categories(s, x);
        keep_better(c, x, at, &most);
    }
    for (int i = 0; best && i < NEAR; i++) {
        perturb(c, best->at, i % 2 ? 0.1 : 0.02, x);
        snap_categories(s, x);
        keep_better(c, x, at, &most);
    }
    for (int i = 0; i < STEPS * (int)s->range_count; i++) {
        double before = most;

        perturb(c, at, radius, x);
        snap_categories(s, x);
        keep_better(c, x, at, &most);
        radius *= most > before ? 1.2 : 0.93;
    }
}

/* Appends the running trials to the n finished ones. */
static size_t add_pending(const tally_search *s, double *x, double *y, size_t n)
{
    size_t ended = n;
    double mean = 0;

    for (size_t i = 0; i < ended; i++)
        mean += y[i] / (double)ended;
    for (size_t i = 0; i < s->count; i++) {
        if (s->trials[i].state != TALLY_TRIAL_RUNNING) continue;
        memcpy(x + n * s->range_count, s->trials[i].at, s->range_count * sizeof *x);
        y[n++] = mean;
    }
    return n;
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

static tally_status choose(choice *c, size_t n, double *x, double *y, double *at)
{
    const tally_search *s = c->search;
    const gaussian *o = s->options;

    tally_loss_transform_fit(y, n);
    c->margin = o->xi * deviation(y, n, &c->best);
    TALLY_TRY(tally_gp_fit(&c->gp, x, y, n));
    TALLY_TRY(tally_gp_condition(&c->gp, x, y, add_pending(s, x, y, n)));
    maximize_improvement(c, at);
    return TALLY_OK;
}

static tally_status propose(tally_search *s, size_t i)
{
    const gaussian *o = s->options;
    uint64_t first = o->first ? o->first : 2 + s->range_count;
    double *x = calloc(s->count * s->range_count, sizeof *x),
           *y = calloc(s->count, sizeof *y);
    choice c = {.search = s, .trial = i, .gp = {.dims = s->range_count}};
    tally_status status = TALLY_OK;

    for (size_t d = 0; d < s->range_count; d++)
        c.gp.words[d] = s->ranges[d].count > 0;
    tally_search_draw(s, i, s->trials[i].at);
    size_t n = x && y ? tally_search_observations(s, x, y) : 0;
    if (!x || !y)
        status = TALLY_FAIL(MEMORY, "no memory for the losses of %zu trials", s->count);
    else if (n >= first)
        status = choose(&c, n, x, y, s->trials[i].at);
    tally_gp_close(&c.gp);
    free(x);
    free(y);
    return status;
}

const tally_search_ops tally_search_gaussian = {
    .about = {.name = "gaussian",
              .brief =
                  "Bayesian optimization: Gaussian process with expected improvement", .paper = "Snoek et al. 2012, arXiv:1206.2944",
              .options = options,
              .options_size = sizeof(gaussian)},
    .propose = propose,
};
