/* diffusion.c — exact diffusion: gossip that corrects its own bias.
 *
 *     psi' = x_i - rate g_i(x_i)                    psi = x at first
 *     phi  = psi' + x_i - psi
 *     x_i <- sum over j of V_ij phi_j               V = (I + W) / 2
 *
 * Each step undoes the last mixing before the next one.  With exact gradients all ranks
 * converge to the optimum, with one message per step.
 *
 * Yuan, Ying, Zhao, Sayed, Exact Diffusion for Distributed Optimization and Learning,
 * 2017, arXiv:1702.05122; D^2, Tang et al. 2018, arXiv:1803.07068, is the same with noisy
 * gradients.  State: x - psi.  A rank sends d values to each neighbor. */

#include "train/other/local/gossip/method.h"

static double lazy(const gossip_graph *g, uint64_t step, int to, int from)
{
    return ((to == from) + gossip_graph_weight(g, step, to, from)) / 2;
}

static tally_status mix(gossiper *o, uint64_t step, tally_real *w)
{
    tally_real *taken = o->vector[0];

    for (size_t i = 0; i < o->length; i++) {
        tally_real psi = w[i];

        w[i] += taken[i];
        taken[i] = -psi;
    }
    TALLY_TRY(gossip_messages_mix(&o->messages, step, w, o->length));
    for (size_t i = 0; i < o->length; i++)
        taken[i] += w[i];
    return TALLY_OK;
}

const gossip_method gossip_diffusion = {.vectors = 1, .weigh = lazy, .mix = mix};
