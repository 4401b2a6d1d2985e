#include "model/stage/partition.h"

#include "model/stage/cuts.h"
#include "support/expect.h"
#include "support/network.h"

#include <math.h>

enum { ROWS = 64 };

static const char uneven[] = "mlp:hidden=40x8x8x90x30x30x8x60";

static double cost_of(const net_stage *s)
{
    return s->forward + s->backward;
}

static double slowest_of(const net_partition *p)
{
    double most = 0;

    for (size_t s = 0; s < p->count; s++)
        most = fmax(most, cost_of(&p->stages[s]));
    return most;
}

/* Tries every division of the blocks from `first` on. */
static double least_slowest(const net_partition *blocks, size_t first, size_t stages)
{
    double least = (double)INFINITY, cost = 0;

    if (stages == 0) return first == blocks->count ? 0 : least;
    for (size_t last = first; last < blocks->count; last++) {
        cost += cost_of(&blocks->stages[last]);
        least = fmin(least, fmax(cost, least_slowest(blocks, last + 1, stages - 1)));
    }
    return least;
}

Test(partition, no_other_division_has_a_faster_slowest_stage)
{
    net_partition blocks, p;
    network n;

    network_open(&n, uneven, "cross_entropy", 3, 3);
    const tally_net *net = tally_net_of(&n.f);

    cr_assert(eq(sz, net_partition_limit(net), 9));
    expect_ok(net_partition_open(&blocks, net, &n.f.layout, &(net_split){.stages = 9},
                                 ROWS, false));
    for (size_t stages = 2; stages <= 9; stages++) {
        size_t end = 0, weights = 0;

        expect_ok(net_partition_open(&p, net, &n.f.layout,
                                     &(net_split){.stages = stages}, ROWS, false));
        cr_assert(
            epsilon_eq(dbl, slowest_of(&p), least_slowest(&blocks, 0, stages), 1e-3));
        for (size_t s = 0; s < stages; end = p.stages[s++].end) {
            cr_assert(p.stages[s].first == end && p.stages[s].weights > 0);
            weights += p.stages[s].weights;
        }
        cr_assert(end == net->count && weights == n.f.layout.length);
        net_partition_close(&p);
    }
    net_partition_close(&blocks);
    network_close(&n);
}

Test(partition, a_tied_embedding_belongs_to_the_first_stage)
{
    net_partition p;
    network n;

    network_open(&n, "transformer:layers=2,heads=2,width=8,block=6", "cross_entropy", 3,
                 3);
    const tally_net *net = tally_net_of(&n.f);

    expect_ok(net_partition_open(&p, net, &n.f.layout, &(net_split){.stages = 3}, ROWS,
                                 false));
    cr_assert(eq(sz, p.tie_count, 1));
    cr_assert(p.ties->tensor == 0 && p.ties->owner == 0 && p.ties->reader == 2);
    cr_assert(eq(sz, p.ties->count, n.f.layout.tensors[0].span.count));
    net_partition_close(&p);
    network_close(&n);
}

Test(partition, no_cut_lies_inside_a_residual_block)
{
    network n;
    size_t blocks = 0;

    network_open(&n, "transformer:layers=2,heads=2,width=8,block=6", "cross_entropy", 3,
                 3);
    const tally_net *net = tally_net_of(&n.f);

    for (size_t i = 0; i < net->count; i = tally_net_next_cut(net, i))
        blocks++;
    cr_assert(eq(sz, blocks, 1 + 2 * 2 + 2)); /* the last norm and the output layer */
    network_close(&n);
}
