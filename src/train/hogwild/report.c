/* report.c — what rank 0 reports of trainer hogwild: steps, and at the end statistics. */

#include "base/digits.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/monitor/trace.h"
#include "comm/monitor/watch.h"
#include "comm/tags.h"
#include "comm/transport/sim/sim.h"
#include "model/score.h"
#include "train/common/async_stats.h"
#include "train/hogwild/worker.h"

#include <math.h>

enum { WORKER_TIMEOUT_FACTOR = 4 }; /* times --stall-timeout */

/* Divides the score since the last report equally among the steps that are due. */
static tally_score take_score(worker *h, uint64_t steps)
{
    tally_score sum = {0}, *old = &h->reported;

    for (const sums *of = h->sums; of < h->sums + h->comm->size; of++)
        tally_score_add(&sum, &(tally_score){.loss_sum = of->loss_sum,
                                             .correct = of->correct,
                                             .count = of->count});
    tally_score share = {.loss_sum = (sum.loss_sum - old->loss_sum) / (double)steps,
                         .correct = (sum.correct - old->correct) / steps,
                         .count = (sum.count - old->count) / steps};
    tally_score_add(old, &share);
    return share;
}

/* Before the last checkpoint, which a resume would take for a finished or healthy run. */
static tally_status check_divergence(const worker *h)
{
    const uint64_t ranks = (uint64_t)h->comm->size,
                   steps = step_reporter_total(&h->reporter) - h->reporter.first,
                   refused = h->state->refused,
                   in_a_row = h->state->has_diverged ? MAX_REJECTED * ranks
                                                     : h->state->rejected_in_a_row;

    if (!h->state->has_diverged && refused >= steps * ranks)
        return TALLY_FAIL(DIVERGED,
                          "no update was applied: none of %llu gradients was finite",
                          (unsigned long long)refused);
    if (in_a_row < MAX_REJECTED_AT_END * ranks) return TALLY_OK;
    return TALLY_FAIL(DIVERGED,
                      "%llu gradients in a row were not finite; try a lower --lr, "
                      "--warmup or --clip norm:max=1",
                      (unsigned long long)in_a_row);
}

static tally_status observe(worker *h, uint64_t done, const tally_score *score,
                            double rate, bool stop)
{
    tally_status status = TALLY_OK;

    if (stop || done == step_reporter_total(&h->reporter))
        status = step_reporter_agree(&h->reporter, check_divergence(h));
    if (!status && !h->reporter.reason)
        status = step_reporter_report(&h->reporter, done, score, rate, stop);
    if (status) h->state->stop = true;
    return status;
}

tally_status hogwild_report(worker *h)
{
    uint64_t done = h->state->done;

    if (h->comm->rank != 0) return TALLY_OK;
    for (uint64_t due = done / (uint64_t)h->comm->size,
                  step = step_reporter_done(&h->reporter);
         step < due && step_reporter_has_steps_left(&h->reporter) &&
         !h->state->has_diverged;
         step++) {
        tally_score score = take_score(h, due - step);
        double rate = tally_schedule_rate(h->schedule, step);

        step_reporter_announce(&h->reporter, due);
        TALLY_TRY(observe(h, step + 1, &score, rate, false));
    }
    return TALLY_OK;
}

tally_status hogwild_expect_summaries(worker *h)
{
    tally_comm *c = h->comm;

    for (int r = 1; c->rank == 0 && r < c->size; r++) {
        h->receive_list[r - 1] = &h->receives[r - 1];
        TALLY_TRY(tally_irecv(c, r, HOGWILD_SUMMARY_TAG, &h->others[r - 1],
                              sizeof *h->others, &h->receives[r - 1]));
    }
    return TALLY_OK;
}

/* The ranks without a summary that have shown no sign of life for `limit` seconds. */
static int count_silent(const worker *h, double quiet, double limit)
{
    int count = 0;

    for (int r = 1; r < h->comm->size; r++)
        count +=
            h->receives[r - 1].active && tally_watch_silence(h->comm, r, quiet) > limit;
    return count;
}

/* On rank 0, which reports steps while it waits. */
static tally_status wait_for_summaries(worker *h)
{
    tally_comm *c = h->comm;
    double limit = WORKER_TIMEOUT_FACTOR * h->patience, since = tally_now(c);
    uint64_t seen = 0;
    int left = c->size - 1;

    while (left > 0) {
        uint64_t done = h->state->done;
        int which;

        TALLY_TRY(sim_wait_or_check(c, h->receive_list, (size_t)c->size - 1, limit / 16,
                                    (double)INFINITY, &which, NULL));
        left -= which >= 0;
        TALLY_TRY(hogwild_report(h));
        if (which >= 0 || done != seen) since = tally_now(c);
        seen = done;
        const int silent = count_silent(h, tally_now(c) - since, limit);

        if (silent)
            return TALLY_FAIL(NETWORK,
                              "%d of %d ranks have added no gradient for %s s: trainer "
                              "hogwild cannot finish without their batches; continue "
                              "from the last checkpoint with --resume",
                              silent, c->size, TALLY_DIGITS(limit, 3));
    }
    return TALLY_OK;
}

static tally_status send_summary(worker *h)
{
    tally_comm *c = h->comm;

    tally_trace_do(c, "wait");
    if (c->rank == 0) return wait_for_summaries(h);
    tally_watch_limit_silence(c, 0); /* the watchdog notices if rank 0 is dead */
    TALLY_TRY(tally_send(c, 0, HOGWILD_SUMMARY_TAG, &h->mine, sizeof h->mine));
    tally_watch_limit_silence(c, (double)INFINITY);
    return TALLY_OK;
}

static void add_to_stats(tally_tale *stats, int rank, const summary *f)
{
    stats->worker[rank] = f->worker;
    stats->worker[rank].rank = rank;
    stats->pushes += f->worker.pushes;
    stats->refused += f->worker.refused;
    stats->staleness_sum += f->worker.staleness;
    stats->staleness_most = tally_max(stats->staleness_most, f->stats.staleness_most);
    for (size_t i = 0; i < TALLY_STALENESS_MOST; i++)
        stats->staleness[i] += f->stats.staleness[i];
}

tally_status hogwild_finish(worker *h)
{
    TALLY_TRY(send_summary(h));
    tally_trace_do(h->comm, "finish");
    if (h->comm->rank != 0) return TALLY_OK;
    add_to_stats(h->stats, 0, &h->mine);
    for (int r = 1; r < h->comm->size; r++)
        add_to_stats(h->stats, r, &h->others[r - 1]);
    tally_server_stats_set_updates(h->stats, h->stats->pushes);
    if (step_reporter_has_steps_left(&h->reporter))
        TALLY_TRY(
            observe(h, step_reporter_done(&h->reporter), &(tally_score){0}, 0, true));
    if (!h->reporter.reason)
        step_reporter_finish(&h->reporter, tally_now(h->comm) - h->reporter.begun);
    return TALLY_OK;
}
