/* cost.c — time and bytes of a step of the row server: one batch on each rank. */

#include "train/common/cost.h"

#include "train/other/row_server/worker.h"

#include <math.h>

/* A rank sends row numbers twice, its gradients, and as many weights.  With prefetching, the
 * network works while it computes. */
tally_status row_server_cost(const void *chosen, const cost_job *job, step_cost *cost)
{
    const row_server_options *o = chosen;
    const cost_table *t = &job->sizes.table;
    const tally_network *net = &job->network;

    if (!t->rows || t->has_tokens)
        return TALLY_FAIL(UNSUPPORTED,
                          "trainer row_server needs a model for sparse input");
    const double rows = cost_of_touched_rows(job, 1);
    const double values =
        rows * (double)t->width + (double)(job->sizes.weights - t->rows * t->width);
    const double numbers = sizeof(row_message) + rows * sizeof(uint32_t) / net->ranks;
    double push, reply;

    TALLY_TRY(row_coder_value_bytes(job->options->codec, &push));
    TALLY_TRY(
        row_coder_value_bytes(row_service_reply_codec(job->options->codec), &reply));
    cost->exchange = tally_cost_sharded(
        net, sizeof(row_message) + values * push / net->ranks + 2 * numbers,
        sizeof(row_message) + values * reply / net->ranks, 1);
    cost->work = cost_of_row_copies(job, 4 * rows) +
                 cost_of_row_compression(job, values) +
                 cost_message_seconds(job, 2 * cost->exchange.messages);
    if (o->prefetch)
        cost->hidden = fmin(job->compute, cost->exchange.seconds -
                                              cost_host_seconds(job, cost->exchange));
    /* The last batch of a round leaves the other ranks idle. */
    cost->control.seconds =
        (job->compute + 6 * tally_network_slowest(net).alpha) / (double)o->round;
    return TALLY_OK;
}
