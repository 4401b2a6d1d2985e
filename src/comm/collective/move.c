/* move.c — the message schedule of each all-reduce, and its bytes, without sending. */

#include "comm/collective/move.h"

#include "comm/collective/butterfly/butterfly.h"
#include "comm/comm.h"
#include "comm/tags.h"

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

static void visit_sends(const tally_comm *c, tally_sum_algorithm algorithm, int rank,
                        size_t n, tally_teller visit, void *context)
{
    tally_comm other = {.rank = rank, .size = c->size, .topology = c->topology};
    tally_move m;

    if (algorithm == TALLY_SUM_AUTO) {
        butterfly_tell_default(c, rank, n, visit, context);
        return;
    }
    assert(algorithm != TALLY_SUM_HIER || c->topology);
    for (int phase = 0; tally_move_of(algorithm, &other, n, phase, &m); phase++)
        if (m.send.count)
            visit(context, m.to, m.send, m.send.count * sizeof(tally_real));
}

void tally_sum_tell(const tally_comm *c, tally_sum_algorithm algorithm, size_t n,
                    tally_teller visit, void *context)
{
    visit_sends(c, algorithm, c->rank, n, visit, context);
}

static void add_bytes(void *context, int to, tally_span span, uint64_t bytes)
{
    (void)to, (void)span;
    *(uint64_t *)context += bytes;
}

uint64_t tally_sum_bytes(const tally_comm *c, tally_sum_algorithm algorithm, int rank,
                         size_t n)
{
    uint64_t sum = 0;

    visit_sends(c, algorithm, rank, n, add_bytes, &sum);
    return sum;
}

/* In a ring, a rank sends to one neighbour and receives from the other.  Each of the two laps
 * leaves out one block. */
void tally_count_modelled(tally_comm *c, int tag, size_t n)
{
    tally_traffic *traffic = &c->traffic[tag_channel(tag)];
    uint64_t bytes =
        sizeof(tally_real) *
        (2 * n - tally_ring_block((c->rank + 1) % c->size, c->size, n).count -
         tally_ring_block((c->rank + 2) % c->size, c->size, n).count);
    uint64_t messages = 2 * ((uint64_t)c->size - 1);

    tally_count_written(c, (c->rank + 1) % c->size, tag, bytes);
    tally_count_read(c, (c->rank + c->size - 1) % c->size, tag, bytes);
    traffic->messages_sent += messages - 1; /* one each is counted above */
    traffic->messages_received += messages - 1;
}
