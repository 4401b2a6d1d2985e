/* advantage.c — generalized advantage estimation with a linear baseline.
 *
 *     G_t = r_t + discount G_t+1
 *     V   = the ridge regression of G on features of what is seen, and of the time
 *     A_t = d_t + discount lambda A_t+1,   d_t = r_t + discount V_t+1 - V_t
 *
 * Schulman, Moritz, Levine, Jordan and Abbeel, High-Dimensional Continuous Control Using
 * Generalized Advantage Estimation, 2016, arXiv:1506.02438, eq. 16.  The features
 * are those of Duan et al. 2016, arXiv:1604.06778: 1, x, x^2 and the time; of a few values
 * also products with each other and with the time, which is all that a regulator needs.  V is
 * fitted to the very episodes that it is taken from, which needs no state and costs a bias of
 * the order of features / rows.  No sum runs from one episode into the next. */

#include "base/scalar.h"
#include "kernels/linalg/symmetric.h"
#include "train/research/task/rl/policy.h"
#include "train/trainer.h"

#include <string.h>

/* With more observed values than this, the features leave out products of two, and what changes
 * with time. */
enum { FEW = 4 };

static size_t count_features(const policy *p, const policy_net *net)
{
    size_t n = net->sees, now = 4 + (n <= FEW ? n * (n + 3) : 2 * n);

    return p->solver->recalls ? now + n + net->actions : now;
}

/* x <- sight, its squares and, of a few values, all products; then the same times `time`.
 * Returns where it ends. */
static double *describe_observation(const tally_real *observation, size_t n,
                                    double time, double *x)
{
    const double *first = x;

    for (size_t i = 0; i < n; i++) {
        *x++ = (double)observation[i];
        for (size_t k = n <= FEW ? 0 : i; k <= i; k++)
            *x++ = (double)(observation[i] * observation[k]);
    }
    for (size_t left = n <= FEW ? (size_t)(x - first) : 0; left > 0; left--)
        *x++ = time * *first++;
    return x;
}

/* The player's previous action and observation; zeros at the first time step. */
static void describe_before(const policy *p, size_t player, size_t row, bool is_first,
                            double *x)
{
    const policy_net *net = &p->net[player];
    const policy_played *of = &p->of[player];

    memset(x, 0, (net->sees + net->actions) * sizeof *x);
    if (is_first) return;
    const double *action = of->action + (row - 1) * p->width;
    for (size_t i = 0; i < net->sees; i++)
        *x++ = (double)of->observation[(row - 1) * net->sees + i];
    for (size_t i = 0; i < net->actions; i++)
        x[i] = p->environment.choices ? (size_t)*action == i : action[i];
}

/* x <- the features of time step t of an episode that begins at sample `first`. */
static void describe(const policy *p, size_t player, size_t first, size_t t, double *x)
{
    size_t sees = p->net[player].sees;
    double time = (double)t / (double)p->environment.horizon;

    *x++ = 1;
    *x++ = time;
    *x++ = time * time;
    *x++ = time * time * time;
    x = describe_observation(p->of[player].observation + (first + t) * sees, sees, time,
                             x);
    if (p->solver->recalls) describe_before(p, player, first + t, t == 0, x);
}

/* of->weight <- G. */
static void add_up_returns(const policy *p, const policy_played *of)
{
    for (size_t e = 0; e < p->episodes; e++) {
        double sum = 0;

        for (size_t r = p->first[e + 1]; r-- > p->first[e];)
            of->weight[r] = sum = of->earned[r] + p->o.discount * sum;
    }
}

/* normal (n × n, then n) <- the sums of x x^T and x G over the samples of all ranks. */
static tally_status gather(policy *p, size_t player, size_t n, double *x,
                           double *normal)
{
    const policy_played *of = &p->of[player];
    double *right = normal + n * n;

    for (size_t i = 0; i < n * n + n; i++)
        normal[i] = 0;
    for (size_t e = 0; e < p->episodes; e++)
        for (size_t r = p->first[e]; r < p->first[e + 1]; r++) {
            describe(p, player, p->first[e], r - p->first[e], x);
            for (size_t i = 0; i < n; i++) {
                for (size_t k = 0; k <= i; k++)
                    normal[i * n + k] += x[i] * x[k];
                right[i] += x[i] * of->weight[r];
            }
        }
    return policy_add_up(p, normal, n * n + n);
}

static void compare(const policy *p, size_t player, size_t n, const double *b,
                    double *x)
{
    const policy_played *of = &p->of[player];
    const double discount = p->o.discount;

    for (size_t e = 0; e < p->episodes; e++) {
        double next = 0, sum = 0;

        for (size_t r = p->first[e + 1]; r-- > p->first[e];) {
            double value = 0;

            describe(p, player, p->first[e], r - p->first[e], x);
            for (size_t i = 0; i < n; i++)
                value += b[i] * x[i];
            sum =
                of->earned[r] + discount * next - value + discount * p->o.lambda * sum;
            of->advantage[r] = sum;
            next = value;
        }
    }
}

tally_status policy_advantages(policy *p)
{
    for (size_t player = 0; player < p->environment.players; player++) {
        size_t n = count_features(p, &p->net[player]);
        double *x = p->features, *normal = x + n, *b = normal + n * n;
        bool definite;

        add_up_returns(p, &p->of[player]);
        TALLY_TRY(gather(p, player, n, x, normal));
        for (size_t i = 0; i < n; i++)
            normal[i * n + i] += 1e-6 * p->all_rows;
        if (tally_cholesky(n, normal, &definite) || !definite)
            return TRAINER_DIVERGED(
                "the observations or rewards of player %zu have diverged: lower "
                "--trainer.rate or --trainer.delta",
                player + 1);
        tally_solve_lower(n, normal, false, b);
        tally_solve_lower(n, normal, true, b);
        compare(p, player, n, b, x);
    }
    return TALLY_OK;
}

tally_status policy_advantages_open(policy *p)
{
    size_t most = 0;

    for (size_t i = 0; i < p->environment.players; i++)
        most = tally_max(most, count_features(p, &p->net[i]));
    p->features =
        tally_arena_allocate(&p->memory, most * most + 2 * most, sizeof *p->features);
    return tally_arena_check(&p->memory, "%zu features of the observations", most);
}
