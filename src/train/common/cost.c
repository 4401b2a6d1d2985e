/* cost.c — the terms that the costs of trainers and mixes share. */

#include "train/common/cost.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "model/layer/norm.h"
#include "model/net.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"

#include <math.h>

cost_sizes cost_sizes_of(const tally_objective *f, size_t powersgd_rank)
{
    cost_sizes sizes = {.weights = f->layout.length,
                        .buffers = f->kept.length,
                        .table = cost_table_of(f)};
    size_t count;
    const tally_layer *layers = tally_net_layers(f, &count);

    tally_powersgd_lengths(&f->layout, powersgd_rank, &sizes.factors[0],
                           &sizes.factors[1]);
    for (size_t i = 0; i < count; i++) {
        const tally_layer *l = &layers[i];

        if (!tally_provides(&l->ops->about, l->options, "shared_statistics")) continue;
        sizes.norm_layers++;
        sizes.norm_channels += tally_norm_channels(l);
    }
    return sizes;
}

tally_transfer step_cost_communication(const step_cost *cost)
{
    return tally_transfer_add(cost->exchange,
                              tally_transfer_add(cost->statistics, cost->control));
}

double step_cost_seconds(const step_cost *cost)
{
    return cost->compute + cost->work + step_cost_communication(cost).seconds -
           cost->hidden;
}

static tally_status exchange_on_links(const cost_job *job, size_t parts,
                                      exchange_cost *cost)
{
    const size_t buckets = tally_divide_up(job->buckets, parts);
    const exchange_job x = {.network = &job->network,
                            .codec = job->options->codec,
                            .aggregate = job->options->aggregate,
                            .values =
                                tally_divide_up(job->sizes.weights, buckets * parts),
                            .buckets = buckets,
                            .factors = job->sizes.factors};

    /* ZeRO's reduce-scatter and all-gather send the messages of that algorithm. */
    const char *spec = job->options->exchange,
               *direct = exchange_wants_two_levels(spec)
                             ? "allreduce:algorithm=direct,levels=2"
                             : "allreduce:algorithm=direct";

    TALLY_TRY(exchange_cost_of(job->options->zero ? direct : spec, &x, cost));
    if (!cost_has_gpu(job)) return TALLY_OK;
    const double share =
        cost->transfer.bytes / (double)(job->sizes.weights * sizeof(tally_real));
    const double copy = job->gpu.copy * fmin(share, 1 / (double)parts);

    /* The buckets cross PCIe in both directions while others are on the network, except the first and the last.  The
     * host sums half of what it receives. */
    cost->transfer.seconds =
        fmax(fmax(cost->transfer.seconds, copy), job->pass * share / 2) +
        2 * copy / (double)buckets;
    return TALLY_OK;
}

/* An update that is timed apart, or assumed beside a given time, may exceed the step. */
double cost_gradient_seconds(const cost_job *job)
{
    const double update = cost_has_gpu(job) ? job->gpu.update : job->update;

    return fmax(job->compute - update, job->is_modeled ? 0 : job->compute / 4);
}

bool cost_uses_tcp(const cost_job *job)
{
    return job->pass > 0 && job->network.nodes > 1 &&
           tally_network_uses_tcp(&job->network);
}

/* A rank pays for both ends, since it receives as much as it sends. */
static tally_tcp_cost tcp_cost_of_rank(const cost_job *job)
{
    const tally_tcp_cost end = tally_network_tcp_cost(&job->network);
    const double ends = cost_uses_tcp(job) ? 2 : 0;

    return (tally_tcp_cost){ends * end.message, ends * end.byte};
}

double cost_message_seconds(const cost_job *job, double messages)
{
    return messages * tcp_cost_of_rank(job).message;
}

double cost_tcp_seconds(const cost_job *job, tally_transfer transfer)
{
    return (transfer.bytes - transfer.local) * tcp_cost_of_rank(job).byte;
}

/* One thread of each rank does TCP's work, however many it has.  Those threads limit an exchange as
 * a link of their speed would.  A slower link hides their work, but not that for the first and last
 * messages. */
tally_status cost_of_exchange(const cost_job *job, size_t parts, exchange_cost *cost)
{
    enum { EXPOSED_MESSAGES = 3 };

    TALLY_TRY(exchange_on_links(job, parts, cost));
    if (!cost_uses_tcp(job)) return TALLY_OK;
    const double ranks = tally_ranks_per_node(&job->network);
    const tally_tcp_cost cpu = tcp_cost_of_rank(job);
    cost_job serial = *job;
    exchange_cost tcp;

    serial.network = tally_network_healthy(&job->network);
    serial.network.sites = 1;
    serial.network.link[TALLY_BETWEEN_NODES] =
        (tally_link_cost){cpu.message / ranks, cpu.byte / ranks, cpu.message / ranks};
    TALLY_TRY(exchange_on_links(&serial, parts, &tcp));
    cost->transfer.seconds +=
        fmin(cost->transfer.messages, EXPOSED_MESSAGES) * cpu.message;
    cost->transfer.seconds = fmax(cost->transfer.seconds, tcp.transfer.seconds);
    return TALLY_OK;
}

double cost_host_seconds(const cost_job *job, tally_transfer transfer)
{
    if (cost_has_gpu(job)) return 0;
    const double copies =
        job->pass > 0 ? transfer.local * job->network.link[TALLY_WITHIN_NODE].beta : 0;

    return fmin(cost_tcp_seconds(job, transfer) + copies, transfer.seconds);
}

double cost_of_touched_rows(const cost_job *job, int ranks)
{
    const uint64_t batch = job->options->batch * job->options->accumulate;

    return batch ? cost_table_touched(&job->sizes.table, (double)batch * ranks)
                 : (double)job->sizes.table.rows;
}

/* A row takes at least the time of a cache line. */
double cost_of_row_copies(const cost_job *job, double rows)
{
    return job->pass * rows * (double)tally_max(job->sizes.table.width, 16) /
           (double)job->sizes.weights;
}

double cost_of_row_compression(const cost_job *job, double values)
{
    return tally_spec_provides(&tally_codec_family, job->options->codec, "uncompressed")
               ? 0
               : job->work * values / (double)job->sizes.weights;
}

tally_transfer cost_of_vector_sum(const cost_job *job)
{
    return tally_cost_all_reduce(&job->network, job->sizes.weights * sizeof(tally_real),
                                 1);
}

tally_status cost_of_member(cost_lookup *function_of, const tally_family *family,
                            const char *spec, const cost_job *job, step_cost *cost)
{
    const tally_about *about;
    void *options;

    TALLY_TRY(tally_family_open(family, spec, &about, &options));
    cost_function *function = function_of(about);
    const tally_status status = function
                                    ? function(options, job, cost)
                                    : TALLY_FAIL(UNSUPPORTED, "%s %s has no cost model",
                                                 family->flag, about->name);

    tally_options_close(about, options);
    return status;
}
