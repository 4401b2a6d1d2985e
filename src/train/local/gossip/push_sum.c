/* push_sum.c — gossip over edges that go one way.
 *
 *     z = x / s                       the weights; s_i = 1 at first
 *     x_i <- x_i - rate g_i(z_i)
 *     x_i <- sum over j of P_ij x_j,  s_i <- sum over j of P_ij s_j
 *
 * Each rank shares out all of itself, in equal parts, among those that hear of it; who
 * hears of few then has little of everything, and s says how little.
 *
 * Assran, Loizou, Ballas, Rabbat, Stochastic Gradient Push for Distributed Deep Learning,
 * 2018, arXiv:1811.10792, Algorithm 1.  State: x and s.  A rank sends d + 1 values to
 * each that hears of it. */

#include "train/local/gossip/method.h"

#include <string.h>

static tally_status open(gossiper *o, const tally_real *w)
{
    tally_real *x = o->vector[0];

    memcpy(x, w, o->length * sizeof *x);
    x[o->length] = 1;
    return TALLY_OK;
}

static tally_status mix(gossiper *o, uint64_t step, tally_real *w, bool last)
{
    tally_real *x = o->vector[0], *s = &x[o->length];

    (void)last;
    for (size_t i = 0; i < o->length; i++)
        x[i] += w[i] - x[i] / *s; /* what the rule did to z */
    TALLY_TRY(gossip_post_mix(&o->post, step, x, o->length + 1));
    for (size_t i = 0; i < o->length; i++)
        w[i] = x[i] / *s;
    return TALLY_OK;
}

const gossip_method gossip_push_sum = {
    .vectors = 1, .weigh = gossip_graph_share, .open = open, .mix = mix};
