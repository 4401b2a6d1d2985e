/* ordered.c — full-precision sum in the order of the ranks, always.
 *
 *     g_i <- ((g_0,i + g_1,i) + g_2,i) + ...
 *
 * Each rank owns a shard of every span: all send it their values, it adds them in rank
 * order and sends the sums to all.  The result is a function of the ranks' values
 * alone: the same bits on self, sim and mpi, whatever the plan.
 *
 * Sent: 2(n-1)/n of the vector, as a ring; n-1 messages each way at once, so it suits
 * few ranks or checks, not a thousand.  If one hop is faster, each rank gets all vectors
 * and adds them itself. */

#include "comm/collective/cost.h"
#include "comm/collective/in_order.h"
#include "parallel/exchange/cost.h"
#include "parallel/exchange/exchange.h"

#include <stdlib.h>

static tally_status open(tally_exchange *x)
{
    tally_sharded *sums = calloc(x->plan_count, sizeof *sums);

    if (!sums) return TALLY_FAIL(MEMORY, "no memory for %zu sums", x->plan_count);
    x->inner = sums;
    for (size_t k = 0; k < x->plan_count; k++) {
        const size_t count = x->plan[k].count, unit = sizeof(tally_real);

        TALLY_TRY(tally_sharded_open_among(
            &sums[k], x->comm, tally_group_for(x->comm, count * unit, x->plan_count),
            x->channel, (int)k, unit, unit, count, tally_add_in_order, x->comm));
    }
    return TALLY_OK;
}

static tally_status start(tally_exchange *x, size_t k, uint64_t step, tally_view v)
{
    tally_sharded *sums = x->inner;
    tally_real *values = v.values + x->plan[k].first;

    (void)step;
    return tally_sharded_start(&sums[k], values, values, x->plan[k].count);
}

static tally_status finish(tally_exchange *x, size_t k, tally_view *agreed)
{
    tally_sharded *sums = x->inner;

    TALLY_TRY(tally_sharded_wait(&sums[k]));
    *agreed =
        (tally_view){.values = (tally_real *)(void *)sums[k].to - x->plan[k].first};
    return TALLY_OK;
}

static void wire(const tally_exchange *x, size_t k, uint64_t step, tally_bill *bill)
{
    const tally_sharded *sums = x->inner;
    tally_billed of = {bill, x->plan[k], NULL};

    (void)step;
    tally_sharded_tell(sums[k].group, of.span.count, sizeof(tally_real),
                       sizeof(tally_real), tally_bill_values, &of);
}

static void close(tally_exchange *x)
{
    tally_sharded *sums = x->inner;

    for (size_t k = 0; sums && k < x->plan_count; k++)
        tally_sharded_close(&sums[k]);
    free(sums);
}

tally_status exchange_cost_ordered(const void *chosen, const exchange_job *job,
                                   exchange_cost *cost)
{
    const tally_network *net = job->network;
    const double bytes = (double)(job->values * sizeof(tally_real));

    (void)chosen;
    cost->transfer =
        tally_cost_prefers_one_hop(net, bytes, job->buckets)
            ? tally_cost_all_to_all(net, bytes, job->buckets)
            : tally_transfer_scale(
                  tally_cost_all_to_all(net, bytes / net->ranks, job->buckets), 2);
    return TALLY_OK;
}

const tally_exchange_ops tally_exchange_ordered = {
    .about = {.name = "ordered",
              .brief =
                  "full-precision sum in rank order: the same bits on any transport", .paper = "",
              .brings = "provides exact_mean rank_order"},
    .bytes =
        "4 (d - s) + 4 (n - 1) s, s = values of the rank's shard, ceil(d / n) at most;\n"
        "4 (n - 1) d where one hop is faster",
    .form = TALLY_NUMBERS,
    .open = open,
    .start = start,
    .finish = finish,
    .wire = wire,
    .close = close,
};
