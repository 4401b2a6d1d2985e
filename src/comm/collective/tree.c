/* tree.c — all-reduce by a binomial tree: up to rank 0, and down again.
 *
 *     up, round j     of the ranks still there, those with bit j set send all of v to
 *                     the rank 2^j below, which adds it, and are out
 *     down, round j   the same rounds backwards: the lower rank sends the sum
 *
 * Thakur, Rabenseifner and Gropp, Optimization of Collective Communication Operations
 * in MPICH, 2005 (reduce and broadcast for short vectors).  2 ceil(log2 size) rounds at
 * any size, each of all of v: for short vectors over links of some latency.  The sum is
 * rank 0's, so every rank ends with the same bits. */

#include "comm/collective/choice.h"
#include "comm/collective/move.h"

int tally_tree_rounds(int size)
{
    int rounds = 0;

    while (1 << rounds < size)
        rounds++;
    return rounds;
}

bool tally_tree_move(int rank, int size, size_t n, int phase, tally_move *m)
{
    int rounds = tally_tree_rounds(size);
    bool up = phase < rounds;

    *m = (tally_move){.add = false};
    if (phase >= 2 * rounds) return false;
    int step = 1 << (up ? phase : 2 * rounds - 1 - phase);
    bool upper = rank & step;
    int other = rank ^ step;

    if (rank % step != 0 || other >= size) return true; /* out, or without a partner */
    m->to = m->from = other;
    m->add = up && !upper;
    if (upper == up)
        m->send = (tally_span){0, n};
    else
        m->receive = (tally_span){0, n};
    return true;
}

size_t tally_tree_scratch(int size, size_t n)
{
    return size > 1 ? n : 0;
}

/* Exact for 2^k ranks.  Otherwise ranks without a partner go ahead, and it is up to a third off. */
tally_transfer tally_cost_tree(const tally_network *net, size_t bytes, size_t buckets)
{
    const double all = (double)(bytes * buckets);
    tally_transfer t = {0};

    for (int reach = 1; reach < net->ranks; reach *= 2) {
        const int pairs = (net->ranks + reach - 1) / (2 * reach);

        t = tally_transfer_add(
            t,
            tally_transfer_of(2 * tally_message_seconds(tally_link_at(net, reach), all),
                              2.0 * pairs / net->ranks, all,
                              tally_local_fraction_at(net, reach, 2 * reach)));
    }
    return t;
}
