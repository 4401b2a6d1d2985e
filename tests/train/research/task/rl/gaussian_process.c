/* gaussian_process.c — DBQPG and UAPG against the paper's formulas over all pairs of
 * samples, for a linear policy on the regulator. */

#include "train/research/task/rl/gaussian_process.h"

#include "kernels/linalg/symmetric.h"
#include "support/errand.h"
#include "support/expect.h"
#include "support/manual.h"

#include <math.h>

enum { N = 60, D = 3 }; /* 12 episodes of 5 steps; gain, bias and log deviation */

static const double C1 = 0.7, C2 = 0.2;

typedef struct dense {
    double u[D][N], f[D][D], k[N][N]; /* k: the Cholesky factor of K + sigma^2 I */
    double g[D], c[D][D], log_likelihood;
} dense;

static void factor(size_t n, double *a)
{
    bool definite;

    expect_ok(tally_cholesky(n, a, &definite));
    cr_assert(definite);
}

static void solve(size_t n, const double *l, const double *b, double *x)
{
    memcpy(x, b, n * sizeof *x);
    tally_solve_lower(n, l, false, x);
    tally_solve_lower(n, l, true, x);
}

static double dot(size_t n, const double *a, const double *b)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += a[i] * b[i];
    return sum;
}

static void find_scores(const policy *p, dense *d)
{
    for (size_t r = 0; r < N; r++) {
        const double x[] = {(double)p->of->observation[r], 1},
                     deviation = exp((double)p->of->z[2 * r + 1]),
                     e = (p->of->action[r] - (double)p->of->z[2 * r]) / deviation;

        for (size_t i = 0; i < 2; i++) {
            d->u[i][r] = e * x[i] / deviation;
            for (size_t k = 0; k < 2; k++)
                d->f[i][k] += x[i] * x[k] / (deviation * deviation * N);
        }
        d->u[2][r] = e * e - 1;
    }
    d->f[2][2] = 2;
}

static double rbf(const policy_process *gp, size_t r, size_t s)
{
    double sum = 0;

    for (size_t i = 0; i < STATE_FEATURES; i++) {
        double apart = (tanh((double)gp->state.z[r * STATE_FEATURES + i]) -
                        tanh((double)gp->state.z[s * STATE_FEATURES + i])) /
                       exp((double)gp->theta[GP_LOG_LENGTH + i]);

        sum += exp(-apart * apart / 2) / STATE_FEATURES;
    }
    return sum;
}

static void condition(const policy *p, dense *d)
{
    const double *a = p->of->advantage, square = dot(N, a, a) / N;
    double f[D][D], x[N];

    find_scores(p, d);
    memcpy(f, d->f, sizeof f);
    factor(D, *f);
    for (size_t r = 0; r < N; r++) {
        solve(D, *f, (double[]){d->u[0][r], d->u[1][r], d->u[2][r]}, x);
        for (size_t s = 0; s < N; s++)
            d->k[r][s] = C1 * rbf(p->process, r, s) + (r == s) * p->process->noise +
                         C2 * dot(D, x, (double[]){d->u[0][s], d->u[1][s], d->u[2][s]});
    }
    factor(N, (double *)d->k);
    for (size_t i = 0; i < D; i++) {
        solve(N, (double *)d->k, d->u[i], x);
        d->g[i] = C2 * dot(N, x, a);
        for (size_t k = 0; k < D; k++)
            d->c[i][k] = C2 * d->f[i][k] - C2 * C2 * dot(N, x, d->u[k]);
    }
    solve(N, (double *)d->k, a, x);
    d->log_likelihood = -(dot(N, x, a) / square / N + log(2 * acos(-1))) / 2;
    for (size_t r = 0; r < N; r++)
        d->log_likelihood -= log(d->k[r][r]) / N;
}

/* c <- F^-1 c F^-1 */
static void make_natural(dense *d)
{
    double x[D][D];

    factor(D, *d->f);
    for (size_t i = 0; i < D; i++)
        solve(D, *d->f, d->c[i], x[i]);
    for (size_t i = 0; i < D; i++)
        solve(D, *d->f, (double[]){x[0][i], x[1][i], x[2][i]}, d->c[i]);
}

/* The expansion of the state kernel is within 1 % of it; the results are closer. */
static void compare(policy *p)
{
    static dense d;
    double variance[D];
    tally_real g[D], step[D];

    condition(p, &d);
    expect_ok(policy_quadrature(p, g));
    for (size_t i = 0; i < D; i++)
        cr_assert(fabs((double)g[i] - d.g[i]) < 2e-3 * sqrt(dot(D, d.g, d.g)), "%g, %g",
                  (double)g[i], d.g[i]);
    cr_assert(fabs(p->process->log_likelihood - d.log_likelihood) < 2e-3);
    expect_ok(policy_uncertain(p, g));
    if (p->solver->is_natural) make_natural(&d);
    expect_ok(tally_eigenpairs(D, *d.c, variance));
    for (size_t i = 0; i < D; i++) {
        const double scale = fmin(sqrt(variance[D - 1] / variance[i]), 3);

        for (size_t k = 0; k < D; k++)
            step[k] = (tally_real)d.c[i][k];
        policy_scale_by_certainty(p, step);
        for (size_t k = 0; k < D; k++)
            cr_assert(fabs((double)step[k] - scale * d.c[i][k]) < 0.01);
        cr_assert(p->process->factor[i] >= 1 && p->process->factor[i] <= 3);
    }
}

/* Central differences of 0.01 are off by its square, and by rounding divided by it. */
static void check_slope(policy *p)
{
    policy_process *gp = p->process;

    for (size_t i = 0; i < gp->state.layout.length; i += i < GP_SCALARS ? 1 : 13) {
        const tally_real at = gp->theta[i];
        double difference = 0;

        for (int sign = -1; sign <= 1; sign += 2) {
            gp->theta[i] = at + (tally_real)(0.01 * sign);
            expect_ok(policy_process_fit(p, 0));
            difference += sign * gp->log_likelihood / 0.02;
        }
        gp->theta[i] = at;
        expect_ok(policy_process_fit(p, 0));
        cr_assert(fabs(difference - (double)gp->slope[i]) <
                      2e-5 + 0.01 * fabs(difference),
                  "%zu: %g, %g", i, difference, (double)gp->slope[i]);
    }
}

/* After some steps of kernel learning, on new episodes with the kernel held fixed. */
static tally_status check(tally_comm *comm, void *solver)
{
    tally_run r = {0};
    tally_real g[D];

    expect_ok(
        errand_set(&r, "trainer=policy:gradient=uncertain,episodes=12,state_kernel=0.7,"
                       "fisher_kernel=0.2 environment=regulator:moments=5 steps=8"));
    expect_ok(errand_set(&r, solver));
    expect_ok(open_manual(&r, comm));
    expect_ok(tally_run_train(&r));
    policy *p = r.held;

    p->o.kernel_rate = 0;
    expect_ok(policy_play(p, 9, 0, 12));
    expect_ok(policy_advantages(p));
    expect_ok(policy_quadrature(p, g));
    compare(p);
    check_slope(p);
    tally_run_close(&r);
    return TALLY_OK;
}

Test(gaussian_process, has_the_posterior_of_the_paper_for_plain_steps)
{
    expect_ok(tally_launch("self", check, (char[]){"trainer.solver=pg"}));
}

Test(gaussian_process, has_the_posterior_of_the_paper_for_natural_steps)
{
    expect_ok(tally_launch("self", check, (char[]){"trainer.solver=trpo"}));
}
