/* dpsgd.c — decentralized parallel SGD, in both orders.
 *
 *     adapt      x_i <- sum over j of W_ij (x_j - rate g_j(x_j))
 *     combine    x_i <- sum over j of W_ij x_j - rate g_i(x_i)
 *
 * Lian et al., Can Decentralized Algorithms Outperform Centralized Algorithms?, 2017,
 * arXiv:1705.09056, Algorithm 1 is the second, whose communication overlaps the
 * gradient.  The first propagates a gradient one step earlier.  On non-IID data both
 * have a bias of about rate / (1 - lambda_2).
 *
 * State: none.  A rank sends d values to each neighbor. */

#include "train/other/local/gossip/method.h"

static tally_status adapt(gossiper *o, uint64_t step, tally_real *w)
{
    TALLY_TRY(
        gossip_messages_start(&o->messages, step, o->sent, o->length * sizeof *w));
    TALLY_TRY(gossip_messages_wait(&o->messages));
    gossip_messages_add(&o->messages, w, o->length);
    return TALLY_OK;
}

const gossip_method gossip_adapt = {.weigh = gossip_graph_weight, .mix = adapt};

/* What the others had at the end of the last step came meanwhile. */
static tally_status combine(gossiper *o, uint64_t step, tally_real *w, tally_real *g)
{
    const size_t bytes = o->length * sizeof *w;

    (void)g;
    if (!o->messages.under_way)
        TALLY_TRY(gossip_messages_start(&o->messages, step - 1, w, bytes));
    TALLY_TRY(gossip_messages_wait(&o->messages));
    gossip_messages_add(&o->messages, w, o->length);
    return TALLY_OK;
}

static tally_status send_ahead(gossiper *o, uint64_t step, tally_real *w)
{
    if (o->is_last) return TALLY_OK;
    return gossip_messages_start(&o->messages, step, w, o->length * sizeof *w);
}

const gossip_method gossip_combine = {
    .weigh = gossip_graph_weight, .steer = combine, .mix = send_ahead};
