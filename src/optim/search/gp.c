/* gp.c — Gaussian process regression for a few hundred points. */

#include "optim/search/gp.h"

#include "kernels/linalg/symmetric.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

static const double least_noise = 1e-6, most_noise = 1;
static const double least_length = 0.02, most_length = 20;

static double kernel(const tally_gp *p, const double *x, const double *y)
{
    double sum = 0;

    for (size_t d = 0; d < p->dims; d++) {
        double apart = p->words[d] ? x[d] != y[d] : x[d] - y[d];

        sum += apart * apart / (p->length[d] * p->length[d]);
    }
    double a = sqrt(5 * sum);
    return (1 + a + a * a / 3) * exp(-a);
}

static void free_arrays(tally_gp *p)
{
    free(p->x);
    free(p->y);
    free(p->factor);
    free(p->solved);
    free(p->scratch);
    p->x = p->y = p->factor = p->solved = p->scratch = NULL;
    p->capacity = 0;
}

static tally_status reserve(tally_gp *p, size_t n)
{
    assert(n > 0 && p->dims > 0);
    if (n <= p->capacity) return TALLY_OK;
    free_arrays(p);
    p->x = calloc(n * p->dims, sizeof *p->x);
    p->y = calloc(n, sizeof *p->y);
    p->factor = calloc(n * n, sizeof *p->factor);
    p->solved = calloc(n, sizeof *p->solved);
    p->scratch = calloc(n, sizeof *p->scratch);
    if (!p->x || !p->y || !p->factor || !p->solved || !p->scratch)
        return TALLY_FAIL(MEMORY, "no memory for a Gaussian process of %zu trials", n);
    p->capacity = n;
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

static tally_status solve(tally_gp *p)
{
    double square = 0;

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

tally_status tally_gp_condition(tally_gp *p, const double *x, const double *y, size_t n)
{
    TALLY_TRY(reserve(p, n));
    p->count = n;
    p->mean = 0;
    memcpy(p->x, x, n * p->dims * sizeof *x);
    memcpy(p->y, y, n * sizeof *y);
    for (size_t i = 0; i < n; i++)
        p->mean += y[i] / (double)n;
    return solve(p);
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

    if (solve(p)) {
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

tally_status tally_gp_fit(tally_gp *p, const double *x, const double *y, size_t n)
{
    static const double factors[] = {2.7, 2.7, 1.6, 1.6, 1.25};

    p->noise = 1e-3;
    for (size_t d = 0; d < p->dims; d++)
        p->length[d] = 0.5;
    TALLY_TRY(tally_gp_condition(p, x, y, n));
    double best = negative_log_posterior(p);
    for (size_t i = 0; i < sizeof factors / sizeof *factors; i++)
        improve(p, factors[i], &best);
    return solve(p);
}

void tally_gp_close(tally_gp *p)
{
    free_arrays(p);
}
