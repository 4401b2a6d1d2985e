/* episode_products.c — products with the score function, summed over the samples of all
 * ranks.
 *
 *     s_r = J^T d log p(a_r | z_r) / dz          the score function of sample r
 *     weigh   g <- sum over r of weight_r s_r / N
 *     slopes  <s_r, v> = <d log p / dz, J v>
 *     fisher  F v = sum over r of J^T F_z J v / N
 *
 * F_z is known in closed form, so F is exact for the observed states. */

#include "comm/collective/sum.h"
#include "train/research/task/rl/policy.h"

#include <string.h>

tally_status policy_add_up(policy *p, double *v, size_t n)
{
    double begin = tally_now(p->comm);
    tally_status status = p->peers.all.sum(&p->peers, v, n);

    p->exchanging += tally_now(p->comm) - begin;
    return status;
}

static tally_status add_up_weights(policy *p, tally_real *g)
{
    double begin = tally_now(p->comm);

    if (p->comm->size == 1) return TALLY_OK;
    TALLY_TRY(tally_sum_run(&p->sum, g, p->length));
    p->exchanging += tally_now(p->comm) - begin;
    return TALLY_OK;
}

tally_status policy_weigh(policy *p, tally_real *g)
{
    memset(g, 0, p->length * sizeof *g);
    for (size_t i = 0; i < p->environment.players; i++) {
        policy_net *net = &p->net[i];
        const policy_played *of = &p->of[i];

        for (size_t r = 0; r < p->rows; r++)
            net->action->score(of->z + r * net->outputs, net->actions,
                               of->action + r * p->width, of->weight[r] / p->all_rows,
                               of->dz + r * net->outputs);
        TALLY_TRY(policy_net_vjp(net, p->w, of->observation, p->rows, of->dz, g));
    }
    return add_up_weights(p, g);
}

tally_status policy_score_products(policy *p, size_t player, const tally_real *v)
{
    policy_net *net = &p->net[player];
    const policy_played *of = &p->of[player];
    size_t outputs = net->outputs;

    TALLY_TRY(policy_net_jvp(net, p->w, of->observation, p->rows, v, of->dz));
    for (size_t r = 0; r < p->rows; r++)
        of->slope[r] =
            net->action->slope(of->z + r * outputs, net->actions,
                               of->action + r * p->width, of->dz + r * outputs);
    return TALLY_OK;
}

tally_status policy_fisher(policy *p, const tally_real *v, tally_real *product)
{
    memset(product, 0, p->length * sizeof *product);
    for (size_t i = 0; i < p->environment.players; i++) {
        policy_net *net = &p->net[i];
        const policy_played *of = &p->of[i];

        TALLY_TRY(policy_net_jvp(net, p->w, of->observation, p->rows, v, of->dz));
        for (size_t r = 0; r < p->rows; r++)
            net->action->fisher(of->z + r * net->outputs, net->actions, 1 / p->all_rows,
                                of->dz + r * net->outputs);
        TALLY_TRY(policy_net_vjp(net, p->w, of->observation, p->rows, of->dz, product));
    }
    return add_up_weights(p, product);
}

tally_status policy_damped(void *context, const tally_real *v, tally_real *product)
{
    policy *p = context;
    const tally_real times =
        (tally_real)(p->solver->recalls ? p->all_rows / p->all_episodes : 1);

    TALLY_TRY(policy_fisher(p, v, product));
    for (size_t i = 0; i < p->length; i++)
        product[i] = times * product[i] + (tally_real)p->o.damping * v[i];
    return TALLY_OK;
}
