/* trust_region.c — steps whose length is bounded by the KL divergence of the policies.
 *
 *     (F + damping) d = g            conjugate gradients, a few products
 *     d <- sqrt(2 delta / <d, F d>) d
 *     judge   the divergence KL(now || moved), measured on what was seen, and what
 *             sum of (q / p - 1) (q' / p') A / N  says that each player would gain
 *             by moving from p to q while the others move from p' to q'
 *
 * Both numbers are sums over the samples of all ranks, with the same bits on each, so
 * that all take the same decision. */

#include "kernels/linalg/solver.h"
#include "kernels/vector/dot.h"
#include "train/research/task/rl/policy.h"

#include <math.h>
#include <string.h>

/* of->weight <- q / p of its actions.  Returns the sum of KL(p || q). */
static double compare(const policy *p, size_t player)
{
    const policy_net *net = &p->net[player];
    const policy_action *a = net->action;
    const policy_played *of = &p->of[player];
    double sum = 0;

    for (size_t r = 0; r < p->rows; r++) {
        const tally_real *z = of->z + r * net->outputs, *to = of->dz + r * net->outputs;
        const double *action = of->action + r * p->width;

        of->weight[r] =
            exp(a->log(to, net->actions, action) - a->log(z, net->actions, action));
        sum += a->divergence(z, to, net->actions);
    }
    return sum;
}

static double gain(const policy *p, size_t player)
{
    const policy_played *of = &p->of[player];
    double sum = 0;

    for (size_t r = 0; r < p->rows; r++) {
        double others = 1;

        for (size_t i = 0; i < p->environment.players; i++)
            if (i != player) others *= p->of[i].weight[r];
        sum += (of->weight[r] - 1) * others * of->advantage[r];
    }
    return sum;
}

/* What the weights `at` would change, by the episodes that were played.  *divergence: a mean
 * over samples, or over episodes.  *gains: no player loses advantage, by importance
 * sampling. */
static tally_status evaluate(policy *p, const tally_real *at, double *divergence,
                             bool *gains)
{
    double sums[1 + TALLY_PLAYERS_MOST] = {0};
    size_t players = p->environment.players;

    for (size_t i = 0; i < players; i++) {
        TALLY_TRY(policy_net_values(&p->net[i], at, p->of[i].observation, p->rows,
                                    p->of[i].dz));
        sums[0] += compare(p, i);
    }
    for (size_t i = 0; i < players; i++)
        sums[1 + i] = gain(p, i);
    TALLY_TRY(policy_add_up(p, sums, 1 + players));
    *divergence = sums[0] / (p->solver->recalls ? p->all_episodes : p->all_rows);
    *gains = true;
    for (size_t i = 0; i < players; i++)
        *gains = *gains && sums[1 + i] >= 0;
    return TALLY_OK;
}

tally_status policy_natural(policy *p, const tally_real *g, tally_real *d)
{
    tally_linear l = {.n = p->length,
                      .product = policy_damped,
                      .context = p,
                      .tolerance = 1e-4,
                      .most = (size_t)p->o.products};
    tally_real *room = p->room + POLICY_OWN * p->length;

    memset(d, 0, p->length * sizeof *d);
    TALLY_TRY(tally_cg(&l, g, d, room));
    if (p->gradient == policy_uncertain && p->solver->is_natural)
        policy_scale_by_certainty(p, d);
    TALLY_TRY(policy_damped(p, d, room));
    double square = tally_dot(d, room, p->length),
           scale = square > 0 ? sqrt(2 * p->o.delta / square) : 0;

    for (size_t i = 0; i < p->length; i++)
        d[i] *= (tally_real)scale;
    return TALLY_OK;
}

/* to <- w + times d */
static void place(const policy *p, double times, const tally_real *d, tally_real *to)
{
    for (size_t i = 0; i < p->length; i++)
        to[i] = p->w[i] + (tally_real)times * d[i];
}

tally_status policy_search(policy *p, const tally_real *d)
{
    enum { HALVINGS_MOST = 10 };

    tally_real *at = p->room + POLICY_OWN * p->length;
    double divergence;
    bool gains;

    p->divergence = 0;
    for (int k = 0; k < HALVINGS_MOST; k++) {
        place(p, ldexp(1, -k), d, at);
        TALLY_TRY(evaluate(p, at, &divergence, &gains));
        if (!(divergence <= p->o.delta) || !gains) continue;
        memcpy(p->w, at, p->length * sizeof *at);
        p->divergence = divergence;
        return TALLY_OK;
    }
    return TALLY_OK;
}

tally_status policy_move(policy *p, double times, const tally_real *d)
{
    bool gains;

    place(p, times, d, p->w);
    return evaluate(p, p->w, &p->divergence, &gains);
}
