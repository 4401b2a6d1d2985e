/* move.c — the moves of any all-reduce, and the bytes that they send: without a message. */

#include "comm/collective/move.h"

#include "comm/comm.h"

#include <assert.h>

bool tally_move_of(tally_sum_algorithm algorithm, const tally_comm *c, size_t n,
                   int phase, tally_move *m)
{
    if (algorithm == TALLY_SUM_HALVING)
        return tally_halving_move(c->rank, c->size, n, phase, m);
    if (algorithm == TALLY_SUM_TREE)
        return tally_tree_move(c->rank, c->size, n, phase, m);
    if (algorithm == TALLY_SUM_HIER)
        return tally_hier_move(c->topology, c->rank, n, phase, m);
    return tally_ring_move(c->rank, c->size, n, phase, m);
}

static void tell_of(const tally_comm *c, tally_sum_algorithm algorithm, int rank,
                    size_t n, tally_teller tell, void *context)
{
    tally_comm there = {.rank = rank, .size = c->size, .topology = c->topology};
    tally_move m;

    assert(algorithm != TALLY_SUM_AUTO && (algorithm != TALLY_SUM_HIER || c->topology));
    for (int phase = 0; tally_move_of(algorithm, &there, n, phase, &m); phase++)
        if (m.send.count)
            tell(context, m.to, m.send, m.send.count * sizeof(tally_real));
}

void tally_sum_tell(const tally_comm *c, tally_sum_algorithm algorithm, size_t n,
                    tally_teller tell, void *context)
{
    tell_of(c, algorithm, c->rank, n, tell, context);
}

static void add_bytes(void *context, int to, tally_span about, uint64_t bytes)
{
    (void)to, (void)about;
    *(uint64_t *)context += bytes;
}

uint64_t tally_sum_bytes(const tally_comm *c, tally_sum_algorithm algorithm, int rank,
                         size_t n)
{
    uint64_t sum = 0;

    tell_of(c, algorithm, rank, n, add_bytes, &sum);
    return sum;
}

/* A ring's messages all go to one rank, and come from one. */
void tally_count_modelled(tally_comm *c, int tag, size_t n)
{
    tally_traffic *traffic = &c->traffic[tag / TALLY_TAG(1, 0)];
    uint64_t bytes = tally_sum_bytes(c, TALLY_SUM_RING, c->rank, n);
    uint64_t messages = 2 * ((uint64_t)c->size - 1);

    tally_count_written(c, (c->rank + 1) % c->size, tag, bytes);
    tally_count_read(c, (c->rank + c->size - 1) % c->size, tag, bytes);
    traffic->messages_sent += messages - 1; /* one each is counted */
    traffic->messages_received += messages - 1;
}
