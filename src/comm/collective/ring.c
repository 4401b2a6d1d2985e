/* ring.c — the ring all-reduce: two laps of blocks around the ring.
 *
 *     v is cut into blocks 0 .. size-1
 *     lap 1, turn p: send block rank-p to the right; add block rank-p-1 from the left
 *     lap 2, turn p: send block rank+1-p to the right; take block rank-p from the left
 *
 * Patarasuk and Yuan, Bandwidth optimal all-reduce algorithms for clusters of
 * workstations, 2009.  Each rank sends 2 (size-1)/size of v in 2 (size-1) turns, which
 * is the least possible number of bytes; the latency grows with size.  A block is
 * summed along one path, so every rank ends with the same bits.
 *
 * A long block goes in segments, one move each.  A move needs of this rank only what
 * came one turn before, which is `segments` moves ago: so many may be under way, the
 * link is never idle while a segment is added, and no bit of the sum changes. */

#include "comm/collective/choice.h"
#include "comm/collective/move.h"

#include <math.h>

enum { SEGMENT = (256 << 10) / sizeof(tally_real) }; /* about as many values */

/* The blocks differ by one value at most; the longer ones come first. */
tally_span tally_ring_block(int k, int size, size_t n)
{
    size_t each = n / (size_t)size, longer = n % (size_t)size, at = (size_t)k;

    return (tally_span){at * each + (at < longer ? at : longer),
                        each + (at < longer ? 1 : 0)};
}

int tally_ring_segments(int size, size_t n)
{
    size_t block = tally_ring_block(0, size, n).count;

    return block > SEGMENT ? (int)((block + SEGMENT - 1) / SEGMENT) : 1;
}

static tally_span segment(int block, int k, int segments, int size, size_t n)
{
    tally_span whole = tally_ring_block(block, size, n),
               s = tally_ring_block(k, segments, whole.count);

    s.first += whole.first;
    return s;
}

bool tally_ring_turn(int rank, int size, size_t n, int segments, int phase,
                     tally_move *m)
{
    int laps = size - 1, turn = phase / segments, k = phase % segments;

    if (turn >= 2 * laps) return false;
    bool second = turn >= laps;
    int sent = (rank + (second ? 1 : 0) - turn % laps + size) % size;

    *m = (tally_move){
        .to = (rank + 1) % size,
        .from = (rank + size - 1) % size,
        .send = segment(sent, k, segments, size, n),
        .receive = segment((sent + size - 1) % size, k, segments, size, n),
        .add = !second,
        .ahead = segments - 1,
    };
    return true;
}

bool tally_ring_move(int rank, int size, size_t n, int phase, tally_move *m)
{
    return tally_ring_turn(rank, size, n, tally_ring_segments(size, n), phase, m);
}

size_t tally_ring_scratch(int size, size_t n)
{
    size_t block = tally_ring_block(0, size, n).count;

    return block < SEGMENT ? block : SEGMENT;
}

/* ---- cost ---- */

/* Either the slowest link is always busy, or each move waits for the one `depth` moves before it
 * at the neighbor.  One hop in `stride` leaves a node. */
static tally_transfer cost_of_laps(const tally_network *net, int laps,
                                   size_t vector_bytes)
{
    if (net->ranks == 1) return (tally_transfer){0};
    const tally_link_cost near = tally_link_at(net, 0),
                          far = tally_network_slowest(net);
    const long stride = net->nodes > 1 ? tally_ranks_per_node(net) : 1;
    const long segments =
        tally_ring_segments(net->ranks, vector_bytes / sizeof(tally_real));
    const long depth = segments < TALLY_SUM_DEPTH ? segments : TALLY_SUM_DEPTH;
    const long moves = segments * laps * (net->ranks - 1);
    const long hops = (moves - 1) / depth + 1, out = (hops + stride - 1) / stride;
    const long between = (out - 1) * (stride - 1), after = hops - out - between;
    const double bytes = (double)vector_bytes / net->ranks / (double)segments;
    const double busy = bytes * far.beta + far.gap,
                 inside = tally_message_seconds(near, bytes);
    const double saturated = (double)moves * busy + far.alpha - far.gap;
    const double chained = (double)out * tally_message_seconds(far, bytes) +
                           (double)between * inside +
                           (double)after * fmax(inside, (double)depth * busy) +
                           (double)((moves - 1) % depth) * busy;

    return tally_transfer_of(fmax(saturated, chained), (double)moves, bytes,
                             tally_local_fraction_at(net, 1, net->ranks));
}

tally_transfer tally_cost_ring_lap(const tally_network *net, size_t bytes)
{
    return cost_of_laps(net, 1, bytes);
}

tally_transfer tally_cost_ring(const tally_network *net, size_t bytes, size_t buckets)
{
    return cost_of_laps(net, 2, bytes * buckets);
}
