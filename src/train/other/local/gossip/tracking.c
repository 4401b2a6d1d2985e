/* tracking.c — gradient tracking: each rank estimates the mean gradient of all.
 *
 *     y_i <- sum over j of W_ij y_j + g_i(x_i) - the g_i of the step before
 *     x_i <- sum over j of W_ij (x_j - rate y_j)
 *
 * The mean of the y always equals the mean of the gradients, so non-IID data causes no
 * bias: with exact gradients all ranks converge to the optimum.
 *
 * Di Lorenzo, Scutari, NEXT, 2016, arXiv:1602.00591; Nedic, Olshevsky, Shi, Achieving
 * Geometric Convergence for Distributed Optimization over Time-Varying Graphs, 2016,
 * arXiv:1607.03218.  State: y and the last gradient.  A rank sends 2 d values to each
 * neighbor.  Unlike in Nedic et al., a rank steps before it mixes. */

#include "train/other/local/gossip/method.h"

static tally_status follow(gossiper *o, uint64_t step, tally_real *w, tally_real *g)
{
    tally_real *y = o->vector[0], *before = o->vector[1];

    (void)step;
    (void)w;
    for (size_t i = 0; i < o->length; i++) { /* both are 0 at first */
        y[i] += g[i] - before[i];
        before[i] = g[i];
        g[i] = y[i];
    }
    return TALLY_OK;
}

static tally_status mix(gossiper *o, uint64_t step, tally_real *w)
{
    TALLY_TRY(gossip_messages_mix(&o->messages, step, w, o->length));
    return gossip_messages_mix(&o->messages, step, o->vector[0], o->length);
}

const gossip_method gossip_tracking = {
    .vectors = 2, .weigh = gossip_graph_weight, .steer = follow, .mix = mix};
