/* gaussian_process.c — the posterior over a player's advantages, and kernel learning.
 *
 *     y = A / rms(A) ~ N(0, X X^T + sigma^2 I),   X X^T = c_1 K_s + c_2 K_f
 *     B = X^T X + sigma^2 I,   mean = B^-1 X^T y,   covariance = sigma^2 B^-1
 *     -2 log p(y) = |y|^2 / sigma^2 - <mean, X^T y> / sigma^2 + log det B
 *                   + (N - n) log sigma^2 + N log 2 pi
 *     d log p / dX = (y - X mean) mean^T / sigma^2 - X B^-1
 *
 * X has a row of n values for each of the N samples of all ranks.  The feature network, the
 * length scales and sigma take one step of Adam up log p(y) per policy update, as in Akella
 * et al. 2020, arXiv:2006.15637.  Work: 1.5 N n^2.  Sent: n^2 numbers and one gradient. */

#include "train/research/task/rl/gaussian_process.h"

#include "kernels/linalg/symmetric.h"
#include "optim/scalar_adam.h"
#include "train/trainer.h"

#include <string.h>

static const double LEAST_NOISE = 1e-4, LOG_2_PI = 1.8378770664093453;

/* ---- open and close ---- */

static tally_status open_player(policy *p, size_t player, size_t rows)
{
    policy_process *gp = &p->process[player];
    const policy_net *net = &p->net[player];
    const tally_tensor *t = net->layout->tensors + net->first;
    const tally_span last = t[net->tensors - 1].span;
    fisher_kernel *f = &gp->fisher;
    tally_arena *a = &p->memory;

    TALLY_TRY(state_kernel_open(&gp->state, a, net->sees, rows));
    f->span = (tally_span){t->span.first, last.first + last.count - t->span.first};
    f->vectors = tally_arena_allocate(a, f->span.count, p->o.rank * sizeof *f->vectors);
    f->x = tally_arena_allocate(a, rows, p->o.rank * sizeof *f->x);
    gp->slope = tally_arena_allocate(a, gp->state.layout.length, sizeof *gp->slope);
    gp->sums = tally_arena_allocate(a, gp->state.layout.length, sizeof *gp->sums);
    return tally_arena_check(a, "the Fisher kernel of %zu samples", rows);
}

tally_status policy_processes_open(policy *p, size_t rows, uint64_t seed,
                                   tally_state *state)
{
    static const tally_slot slots[] = {
        {"kernel", TALLY_SHARED, TALLY_OWN_LENGTH},
        TALLY_END
    };
    const size_t players = p->environment.players;

    p->process = tally_arena_allocate(&p->memory, players, sizeof *p->process);
    TALLY_TRY(tally_arena_check(&p->memory, "a Gaussian process"));
    for (size_t i = 0; i < players; i++)
        TALLY_TRY(open_player(p, i, rows));
    const size_t each = 3 * p->process->state.layout.length + 1;

    TALLY_TRY(tally_state_open(state, slots, p->net->layout));
    TALLY_TRY(tally_state_resize(state, 0, players * each));
    for (size_t i = 0; i < players; i++) {
        policy_process *gp = &p->process[i];

        gp->theta = (tally_real *)state->at[0] + i * each;
        TALLY_TRY(state_kernel_init(&gp->state, ~seed - i, gp->theta));
        gp->theta[GP_LOG_NOISE] = (tally_real)log(0.5);
    }
    return TALLY_OK;
}

void policy_processes_close(policy *p)
{
    for (size_t i = 0; p->process && i < p->environment.players; i++)
        state_kernel_close(&p->process[i].state);
}

/* ---- the posterior ---- */

static void add(size_t n, double times, const double *restrict u, double *restrict v)
{
    for (size_t i = 0; i < n; i++)
        v[i] += times * u[i];
}

static double dot(size_t n, const double *u, const double *v)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += u[i] * v[i];
    return sum;
}

static void row_of_x(const policy_process *gp, size_t row, double *x)
{
    state_kernel_basis(&gp->state, row, x);
    for (size_t i = 0; i < gp->fisher.rank; i++)
        x[STATE_BASIS + i] = (double)gp->fisher.x[row * gp->fisher.rank + i];
}

/* gp->inverse <- the lower triangle of X^T X, then X^T A, then |A|^2. */
static tally_status gather(policy *p, policy_process *gp, const double *advantage,
                           size_t n)
{
    double x[GP_BASIS_MOST], *b = gp->inverse, *right = b + n * n;

    memset(b, 0, (n * n + n + 1) * sizeof *b);
    for (size_t r = 0; r < p->rows; r++) {
        row_of_x(gp, r, x);
        for (size_t i = 0; i < n; i++)
            add(i + 1, x[i], x, b + i * n);
        add(n, advantage[r], x, right);
        right[n] += advantage[r] * advantage[r];
    }
    return policy_add_up(p, b, n * n + n + 1);
}

/* *by_log_noise <- the derivative of log p(y) by log sigma^2.  All ranks have the same
 * sums, and fail together. */
static tally_status condition(policy_process *gp, double rows, size_t n,
                              double *by_log_noise)
{
    double *b = gp->inverse, *right = b + n * n, log_determinant = 0, trace = 0;
    const double square = right[n] > 0 ? rows : 0; /* |y|^2 */
    bool definite;

    gp->scale = right[n] > 0 ? sqrt(right[n] / rows) : 1;
    for (size_t i = 0; i < n; i++) {
        b[i * n + i] += gp->noise;
        gp->mean[i] = right[i] /= gp->scale;
    }
    if (tally_cholesky(n, b, &definite) || !definite)
        return TRAINER_DIVERGED(
            "the Gaussian process has diverged: lower --trainer.rate or --trainer.delta");
    tally_solve_lower(n, b, false, gp->mean);
    tally_solve_lower(n, b, true, gp->mean);
    for (size_t i = 0; i < n; i++)
        log_determinant += 2 * log(b[i * n + i]);
    tally_invert_factored(n, b);
    for (size_t i = 0; i < n; i++)
        trace += b[i * n + i];
    const double misfit = (square - dot(n, gp->mean, right)) / gp->noise,
                 more = rows - (double)n;

    gp->log_likelihood =
        -(misfit + log_determinant + more * log(gp->noise)) / (2 * rows) - LOG_2_PI / 2;
    *by_log_noise =
        (misfit - dot(n, gp->mean, gp->mean) - gp->noise * trace - more) / 2;
    return TALLY_OK;
}

/* gp->sums <- the gradient of log p(y) by all hyperparameters but the noise. */
static tally_status differentiate(policy *p, policy_process *gp,
                                  const double *advantage, size_t n)
{
    state_kernel *k = &gp->state;
    const size_t length = k->layout.length;

    memset(gp->sums, 0, length * sizeof *gp->sums);
    memset(gp->slope, 0, length * sizeof *gp->slope);
    for (size_t r = 0; r < p->rows; r++) {
        double x[GP_BASIS_MOST], dx[STATE_BASIS] = {0};

        row_of_x(gp, r, x);
        add(STATE_BASIS, (advantage[r] / gp->scale - dot(n, x, gp->mean)) / gp->noise,
            gp->mean, dx);
        for (size_t i = 0; i < n; i++)
            add(STATE_BASIS, -x[i], gp->inverse + i * n, dx);
        state_kernel_pull_back(k, r, dx, gp->sums + GP_LOG_LENGTH);
    }
    TALLY_TRY(policy_net_vjp(&k->net, gp->theta, k->input, p->rows, k->dz, gp->slope));
    for (size_t i = GP_SCALARS; i < length; i++)
        gp->sums[i] = (double)gp->slope[i];
    return policy_add_up(p, gp->sums, length);
}

tally_status policy_process_fit(policy *p, size_t player)
{
    policy_process *gp = &p->process[player];
    const double *advantage = p->of[player].advantage;
    const size_t n = STATE_BASIS + gp->fisher.rank;
    double by_log_noise = 0;

    gp->noise = exp((double)gp->theta[GP_LOG_NOISE]);
    TALLY_TRY(state_kernel_prepare(&gp->state, p, player, gp->theta));
    TALLY_TRY(gather(p, gp, advantage, n));
    TALLY_TRY(condition(gp, p->all_rows, n, &by_log_noise));
    TALLY_TRY(differentiate(p, gp, advantage, n));
    gp->sums[GP_LOG_NOISE] = by_log_noise;
    for (size_t i = 0; i < gp->state.layout.length; i++)
        gp->slope[i] = (tally_real)(gp->sums[i] / p->all_rows);
    return TALLY_OK;
}

/* ---- kernel learning ---- */

static void clamp_log(tally_real *x, double least, double most)
{
    *x = (tally_real)fmin(fmax((double)*x, log(least)), log(most));
}

void policy_process_learn(const policy *p, size_t player)
{
    const policy_process *gp = &p->process[player];
    const size_t n = gp->state.layout.length;
    tally_real *theta = gp->theta, *m = theta + n, *v = m + n, *step = v + n;
    const scalar_adam adam = scalar_adam_at(p->o.kernel_rate, (double)++*step);

    for (size_t i = 0; i < n; i++)
        theta[i] -= scalar_adam_step(adam, -(double)gp->slope[i], &m[i], &v[i]);
    clamp_log(&theta[GP_LOG_NOISE], LEAST_NOISE, 1);
    for (size_t d = 0; d < STATE_FEATURES; d++)
        clamp_log(&theta[GP_LOG_LENGTH + d], 0.3, 1); /* where the expansion holds */
}
