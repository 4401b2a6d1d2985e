/* gp.c — Gaussian process regression for a few hundred points. */

#include "optim/search/gp.h"

#include "kernels/linalg/symmetric.h"

#include <math.h>

static const double least_noise = 1e-6, most_noise = 1;
static const double least_length = 0.02, most_length = 20;

static double kernel(const tally_gp *p, const double *x, const double *y)
{
    double sum = 0;

    for (size_t d = 0; d < p->dims; d++) {
        double apart = p->ranges[d].count ? x[d] != y[d] : x[d] - y[d];

        sum += apart * apart / (p->length[d] * p->length[d]);
    }
    double a = sqrt(5 * sum);
    return (1 + a + a * a / 3) * exp(-a);
}

tally_status tally_gp_open(tally_gp *p, const tally_search *s, tally_arena *a)
{
    size_t n = 0;

    for (size_t i = 0; i < s->count; i++)
        n += s->trials[i].state != TALLY_TRIAL_NEW;
    *p = (tally_gp){.dims = s->range_count, .ranges = s->ranges};
    p->x = tally_arena_allocate(a, n * p->dims, sizeof *p->x);
    p->y = tally_arena_allocate(a, n, sizeof *p->y);
    p->factor = tally_arena_allocate(a, n * n, sizeof *p->factor);
    p->solved = tally_arena_allocate(a, n, sizeof *p->solved);
    p->scratch = tally_arena_allocate(a, n, sizeof *p->scratch);
    TALLY_TRY(tally_arena_check(a, "a Gaussian process of %zu trials", n));
    p->count = tally_search_observations(s, p->x, p->y);
    return TALLY_OK;
}

/* ---- the posterior ---- */

/* factor <- L of K = L L'. */
static tally_status factorise(tally_gp *p)
{
    size_t n = p->count;
    bool definite;

    for (size_t i = 0; i < n; i++) {
        for (size_t j = 0; j < i; j++)
            p->factor[i * n + j] = kernel(p, p->x + i * p->dims, p->x + j * p->dims);
        p->factor[i * n + i] = 1 + p->noise;
    }
    TALLY_TRY(tally_cholesky(n, p->factor, &definite));
    return definite
               ? TALLY_OK
               : TALLY_FAIL(DIVERGED,
                            "the trials are too similar to fit a Gaussian process");
}

tally_status tally_gp_condition(tally_gp *p)
{
    double square = 0;

    p->mean = 0;
    for (size_t i = 0; i < p->count; i++)
        p->mean += p->y[i] / (double)p->count;
    TALLY_TRY(factorise(p));
    for (size_t i = 0; i < p->count; i++)
        p->solved[i] = p->y[i] - p->mean;
    tally_solve_lower(p->count, p->factor, false, p->solved);
    for (size_t i = 0; i < p->count; i++)
        square += p->solved[i] * p->solved[i];
    p->scale = sqrt(fmax(square / (double)p->count, 1e-300));
    tally_solve_lower(p->count, p->factor, true, p->solved);
    return TALLY_OK;
}

double tally_gp_predict(const tally_gp *p, const double *x, double *deviation)
{
    double mean = p->mean, left = 1, *k = p->scratch;

    for (size_t i = 0; i < p->count; i++) {
        k[i] = kernel(p, x, p->x + i * p->dims);
        mean += k[i] * p->solved[i];
    }
    if (!deviation) return mean;
    tally_solve_lower(p->count, p->factor, false, k);
    for (size_t i = 0; i < p->count; i++)
        left -= k[i] * k[i];
    *deviation = p->scale * sqrt(fmax(left, 0));
    return mean;
}

/* ---- hyperparameters: length scales and noise ---- */

static double log_normal_penalty(double x, double usual, double spread)
{
    double z = log(x / usual) / spread;

    return z * z / 2;
}

/* - log p(y | lengths, noise) p(lengths, noise), up to a constant, at the optimal
 * scale. */
static double negative_log_posterior(tally_gp *p)
{
    double sum = log_normal_penalty(p->noise, 1e-3, 3);

    if (tally_gp_condition(p)) {
        tally_error_clear();
        return (double)INFINITY;
    }
    sum += (double)p->count * log(p->scale);
    for (size_t i = 0; i < p->count; i++)
        sum += log(p->factor[i * p->count + i]);
    for (size_t d = 0; d < p->dims; d++)
        sum += log_normal_penalty(p->length[d], 0.5, 1);
    return sum;
}

/* Multiplies *at by factor and keeps the change if it improves *best. */
static bool try_factor(tally_gp *p, double *at, double factor, double least,
                       double most, double *best)
{
    double before = *at;

    *at = fmin(fmax(before * factor, least), most);
    double now = *at != before ? negative_log_posterior(p) : (double)INFINITY;
    if (now < *best) {
        *best = now;
        return true;
    }
    *at = before;
    return false;
}

static void improve(tally_gp *p, double factor, double *best)
{
    for (size_t d = 0; d <= p->dims; d++) {
        bool noise = d == p->dims;
        double *at = noise ? &p->noise : &p->length[d];
        double by = noise ? factor * factor : factor;
        double least = noise ? least_noise : least_length,
               most = noise ? most_noise : most_length;

        if (!try_factor(p, at, by, least, most, best))
            try_factor(p, at, 1 / by, least, most, best);
    }
}

tally_status tally_gp_fit(tally_gp *p)
{
    static const double factors[] = {2.7, 2.7, 1.6, 1.6, 1.25};

    p->noise = 1e-3;
    for (size_t d = 0; d < p->dims; d++)
        p->length[d] = 0.5;
    TALLY_TRY(tally_gp_condition(p));
    double best = negative_log_posterior(p);
    for (size_t i = 0; i < sizeof factors / sizeof *factors; i++)
        improve(p, factors[i], &best);
    return tally_gp_condition(p);
}
