/* clipped.c — ClippedGossip: decentralized SGD that tolerates Byzantine neighbors.
 *
 *     x_i <- x_i + sum over j of W_ij clip(x_j - x_i, tau_i)       after each local step
 *     clip(z, tau) = z min(1, tau / |z|)
 *     tau_i^2 = sum over j in S_i of W_ij |x_j - x_i|^2             unless tau is given
 *
 * He, Karimireddy and Jaggi, Byzantine-Robust Decentralized Learning via ClippedGossip,
 * 2022, arXiv:2202.01545.  S_i: the neighbors without the f most distant ones.  A message
 * that is not finite is infinitely distant and adds nothing.
 *
 * This radius clips honest neighbors too.  The authors' code takes the second largest distance,
 * and that of Gaucher et al. divides the sum by the Byzantine weight.  With 9 ranks, f = 2 and
 * equal distances d, the three radii are 0.82 d, d and about 1.7 d.
 *
 * State: none.  A rank sends d values to each neighbor. */

#include "train/other/local/gossip/method.h"

#include <math.h>

static double squared_distance(const tally_real *x, const tally_real *y, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += ((double)x[i] - (double)y[i]) * ((double)x[i] - (double)y[i]);
    return isnan(sum) ? (double)INFINITY : sum;
}

/* The number of Byzantine neighbors to allow for.  With 0, the radius would grow with an attacker's distance. */
static size_t tolerated(const gossiper *o)
{
    const size_t count = o->messages.count;

    return isnan(o->f) ? (count > 2 ? (count - 1) / 2 : 1) : (size_t)o->f;
}

static double adaptive_radius(const gossiper *o, const double *squares)
{
    const gossip_messages *p = &o->messages;
    double sum = 0;

    for (size_t k = 0; k < p->count; k++) {
        size_t farther = 0;

        for (size_t j = 0; j < p->count; j++)
            farther += squares[j] > squares[k] || (!(squares[j] < squares[k]) && j > k);
        if (farther >= tolerated(o) && isfinite(squares[k]))
            sum += (double)p->weight[k] * squares[k];
    }
    return sqrt(sum);
}

static tally_status mix(gossiper *o, uint64_t step, tally_real *w)
{
    gossip_messages *p = &o->messages;
    double *squares = o->inner, *weight = squares + p->comm->size, own = 1;

    TALLY_TRY(gossip_messages_start(p, step, o->sent, o->length * sizeof *w));
    TALLY_TRY(gossip_messages_wait(p));
    for (size_t k = 0; k < p->count; k++)
        squares[k] = squared_distance(w, gossip_messages_from(p, k), o->length);
    const double tau = isnan(o->tau) ? adaptive_radius(o, squares) : o->tau;

    for (size_t k = 0; k < p->count; k++) {
        weight[k] = (double)p->weight[k] * fmin(1, tau / sqrt(squares[k]));
        own -= weight[k];
    }
    for (size_t i = 0; i < o->length; i++)
        w[i] *= (tally_real)own;
    for (size_t k = 0; k < p->count; k++) {
        const tally_real *x = gossip_messages_from(p, k), share = (tally_real)weight[k];

        for (size_t i = 0; isfinite(squares[k]) && i < o->length; i++)
            w[i] += share * x[i];
    }
    return TALLY_OK;
}

static tally_status open(gossiper *o, const tally_real *w)
{
    const gossip_messages *p = &o->messages;

    (void)w;
    if (!isnan(o->f) &&
        (o->f > floor(o->f) || (p->count && 2 * o->f > (double)p->count)))
        return TALLY_FAIL(
            OPTION,
            "mix gossip: f=%g must be a whole number and at most half of the "
            "%zu neighbors of rank %d; use a denser graph, such as complete",
            o->f, p->count, p->comm->rank);
    if (isnan(o->f) && isnan(o->tau) && p->count == 1)
        return TALLY_FAIL(
            OPTION,
            "mix gossip: method=clipped cannot tell whether the only neighbor of rank %d is honest; use at least 3 ranks and a denser graph, such as complete, or set tau",
            p->comm->rank);
    o->inner =
        tally_arena_allocate(&o->memory, 2 * (size_t)p->comm->size, sizeof(double));
    return tally_arena_check(&o->memory, "%d neighbors", p->comm->size);
}

const gossip_method gossip_clipped = {
    .weigh = gossip_graph_weight, .open = open, .mix = mix};
