/* cost.c — time and bytes of a synchronous step. */

#include "train/common/cost.h"

#include "base/declaration.h"
#include "parallel/exchange/exchange.h"
#include "parallel/exchange/levels.h"

#include <math.h>

/* The backward pass is two thirds of a gradient.  Only that of the last micro-batch sends, and
 * the last bucket leaves after it.  The link stays busy while the processor does its part of a transfer.
 * Small messages take TCP's fixed time and that for their bytes; train_cost has the bound for large ones. */
static tally_status dense_cost(const cost_job *job, step_cost *cost)
{
    const uint64_t micro_batches = job->options->accumulate;
    const double backward =
        micro_batches ? cost_gradient_seconds(job) * 2 / 3 / (double)micro_batches : 0;
    exchange_cost all, last;

    TALLY_TRY(cost_of_exchange(job, 1, &all));
    TALLY_TRY(cost_of_exchange(job, job->buckets, &last));
    const double sending = 1 - 1 / (double)job->buckets;
    const double exposed =
        last.transfer.seconds + sending * cost_host_seconds(job, all.transfer);

    cost->work = cost_of_coding(job, &all, 0);
    cost->exchange = all.transfer;
    cost->hidden = fmax(fmin(sending * backward, all.transfer.seconds - exposed), 0);
    cost->statistics = batch_statistics_cost(job);
    cost->control = step_agreement_cost(&job->network, all.transfer.seconds);
    const tally_transfer t = step_cost_communication(cost);
    const double fixed = cost_message_seconds(job, t.messages);

    cost->control.seconds +=
        fmax(fixed + fmin(cost_tcp_seconds(job, t), fixed) - t.seconds, 0);
    return TALLY_OK;
}

static tally_status row_transfer(const cost_job *job, double own, double all,
                                 tally_transfer *transfer)
{
    tally_exchange x = {.codec = job->options->codec};
    const tally_about *about;

    TALLY_TRY(tally_family_open(&tally_exchange_family, job->options->exchange, &about,
                                &x.options));
    x.ops = (const void *)about;
    const row_reduce_options options = {
        .width = job->sizes.table.width,
        .votes = tally_provides(about, NULL, "row_votes") ? &(tally_sizes){0} : NULL,
        .compression = tally_exchange_row_compression(&x),
        .wants_host_sums = exchange_wants_two_levels(job->options->exchange)};
    const row_counts rows = {
        own, cost_of_touched_rows(job, tally_ranks_per_node(&job->network)), all,
        job->options->ranks > 0};

    tally_options_close(about, x.options);
    return row_reduce_cost(&job->network, &options, rows, transfer);
}

/* Rows leave after the backward pass.  With sparse input, each rank also updates the rows of the
 * others. */
tally_status synchronous_cost(const cost_job *job, step_cost *cost)
{
    enum { UPDATE_COPIES = 6 };

    if (!job->sends_rows) return dense_cost(job, cost);
    const cost_table *t = &job->sizes.table;
    const double own = cost_of_touched_rows(job, 1),
                 all = cost_of_touched_rows(job, job->network.ranks);
    cost_job dense = *job;
    tally_transfer rows = {0};

    dense.sizes.weights -= t->rows * t->width;
    dense.work *= (double)dense.sizes.weights / (double)job->sizes.weights;
    TALLY_TRY(dense_cost(&dense, cost));
    TALLY_TRY(row_transfer(job, own, all, &rows));
    /* The two transfers wait for their first hop together. */
    rows.seconds = fmax(rows.seconds - tally_network_slowest(&job->network).alpha, 0);
    cost->exchange = tally_transfer_add(cost->exchange, rows);
    cost->work +=
        cost_of_row_compression(job, own * (double)t->width) +
        cost_of_row_copies(job, 2 * (own + all) +
                                    (t->has_tokens ? 0 : UPDATE_COPIES * (all - own)));
    if (!t->has_tokens) cost->hidden = 0;
    return TALLY_OK;
}
