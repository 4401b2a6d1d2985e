/* tale.c — what came of a run with servers, in numbers and in words.
 *
 * Who is slow, and why, is read off the seconds that each worker spent in gradients, per
 * sample, and in waiting for replies.  With several servers the counts are those of
 * server 0: each push goes to all of them. */

#include "base/digits.h"
#include "base/scalar.h"
#include "base/text.h"
#include "comm/collective/blocking.h"
#include "data/order/order.h"
#include "train/server/store/service.h"
#include "train/synchronous/straggler.h"

#include <math.h>
#include <stdlib.h>

enum { WORKERS_TOLD = 16, MIN_STEPS_FOR_SHARES = 50 };

#define say(o, ...) tally_server_tell(o, (o)->said, __VA_ARGS__)

static double per_push(const tally_worker_tale *w, double seconds)
{
    return w->pushes ? seconds / (double)w->pushes : 0;
}

static double all_time(const tally_worker_tale *w)
{
    return w->computing / fmax(w->speed, 1); /* which holds its samples */
}

/* What it would take on a processor of its own. */
static double own_time(const tally_worker_tale *w)
{
    return (w->computing - w->starved) / fmax(w->speed, 1);
}

/* Seconds per sample, of the worker in the middle. */
static tally_status find_median(const tally_tale *t,
                                double (*time)(const tally_worker_tale *w),
                                double *median)
{
    double *each = calloc(t->count, sizeof *each);

    if (!each) return TALLY_FAIL(MEMORY, "no memory for %zu times", t->count);
    for (size_t m = 0; m < t->count; m++)
        each[m] = time(&t->worker[m]);
    qsort(each, t->count, sizeof *each, tally_compare_doubles);
    *median = each[t->count / 2];
    free(each);
    return TALLY_OK;
}

static void tell_of_worker(const tally_observer *o, const tally_tale *t,
                           const tally_worker_tale *w)
{
    double all = w->computing + w->waiting;

    say(o,
        "rank %d: %llu pushes, %s ms of computing each, %.0f %% of its time "
        "waiting, staleness %.2f, %.0f %% of the samples%s",
        w->rank, (unsigned long long)w->pushes,
        TALLY_DIGITS(1000 * per_push(w, w->computing), 3),
        all > 0 ? 100 * w->waiting / all : 0,
        w->pushes ? w->staleness / (double)w->pushes : 0,
        100 * tally_server_stats_share(t, w), w->lost ? "; lost" : "");
}

static tally_status tell_of_straggler(const tally_observer *o, const tally_tale *t)
{
    const tally_worker_tale *slowest = &t->worker[0];
    double median = 0, own = 0;
    char cause[160];

    TALLY_TRY(find_median(t, all_time, &median));
    TALLY_TRY(find_median(t, own_time, &own));
    for (size_t m = 1; m < t->count; m++)
        if (all_time(&t->worker[m]) > all_time(slowest)) slowest = &t->worker[m];
    double factor = median > 0 ? all_time(slowest) / median : 0;
    if (factor >= 1.5)
        say(o,
            "rank %d is the straggler: it computes %.1f times as long per sample as the median%s",
            slowest->rank, factor,
            trainer_straggler_cause(all_time(slowest),
                                    all_time(slowest) - own_time(slowest), own, cause));
    return TALLY_OK;
}

static void warn_of_rejections(const tally_tale *t, const tally_observer *o)
{
    const uint64_t all = t->refused + t->pushes;

    if (t->refused <= t->pushes) return;
    tally_server_tell(
        o, o->warned,
        "%llu of %llu gradients were rejected, and their samples not trained on",
        (unsigned long long)t->refused, (unsigned long long)all);
}

/* A step has a gradient of each worker, and so at least one update unless pushes are
 * several gradients. */
static void warn_of_few_updates(const tally_store *s, uint64_t steps)
{
    const uint64_t updates = tally_store_updates(s);

    if (s->consistency->local || updates >= steps / 4) return;
    tally_store_warn(
        s,
        "%llu steps made only %llu update%s, because some workers were slow or "
        "faulty",
        (unsigned long long)steps, (unsigned long long)updates,
        tally_text_plural(updates));
}

/* The workers of --shards local take nearly equal numbers of batches, whatever their samples. */
static void tell_of_own_samples(const tally_store *s)
{
    const tally_sampler *p = s->job->sampler;
    order_usage all = {0};

    if (!tally_sampler_is_partitioned(p) || !tally_sampler_order(p) ||
        !s->job->observer->said)
        return;
    for (int m = 0; m < s->count; m++)
        tally_order_add_usage(p, m, s->clients[m].batches, &all);
    say(s->job->observer,
        "--shards local: the workers left out %llu of %llu training samples, and made %llu repetitions",
        (unsigned long long)all.unused, (unsigned long long)p->train_count,
        (unsigned long long)all.repeated);
}

/* A fast rank 0 may rightly compute the most, but then the others do not wait. */
static void warn_of_idle_workers(const tally_store *s)
{
    static const double min_lead = 0.9 * SERVER_DEFAULT_LEAD;
    const tally_tale *t = s->tale;
    const double share = tally_server_stats_share(t, t->worker);
    double computing = 0, waiting = 0;

    for (size_t m = 1; m < t->count; m++) {
        computing += t->worker[m].computing;
        waiting += t->worker[m].waiting;
    }
    if (t->lost || t->returned) return; /* waits include --stall-timeout */
    if (t->worker->rank != 0 || s->job->comm->nodes < 2 || waiting <= computing ||
        share * (s->count - 1) < min_lead * (1 - share))
        return;
    tally_store_warn(
        s,
        "rank 0 computed %.0f %% of the samples, while the other workers waited for the server "
        "%.0f %% of their time; one host may be as fast, or try --consistency local_sgd with a larger --consistency.every",
        100 * share, 100 * waiting / (waiting + computing));
}

tally_status tally_server_stats_report(const tally_tale *t, const char *codec,
                                       const tally_observer *o)
{
    const uint64_t updates = tally_server_stats_updates(t);

    warn_of_rejections(t, o);
    if (!o->said) return TALLY_OK;
    say(o,
        "%llu update%s from %llu push%s: staleness %.2f on average, at most %llu; %llu "
        "dropped, %llu rejected; %llu of %zu worker%s lost, %llu rejoined",
        (unsigned long long)updates, tally_text_plural(updates),
        (unsigned long long)t->pushes, t->pushes == 1 ? "" : "es",
        t->pushes ? t->staleness_sum / (double)t->pushes : 0,
        (unsigned long long)t->staleness_most, (unsigned long long)t->dropped,
        (unsigned long long)t->refused, (unsigned long long)t->lost, t->count,
        tally_text_plural(t->count), (unsigned long long)t->returned);
    if (t->bytes_pushed && t->worker->rank == 0)
        say(o, "the pushes of other ranks than 0 had a staleness of %.2f on average",
            tally_server_stats_remote_staleness(t));
    if (t->bytes_pushed)
        say(o,
            "server 0 received %s MB of pushes and sent %s MB of weights, "
            "compressor %s; idle %.0f %%",
            TALLY_DIGITS((double)t->bytes_pushed / 1e6, 3),
            TALLY_DIGITS((double)t->bytes_replied / 1e6, 3), codec, 100 * t->idle);
    for (size_t m = 0; m < t->count && m < WORKERS_TOLD; m++)
        tell_of_worker(o, t, &t->worker[m]);
    return tell_of_straggler(o, t);
}

static void tell_of_overlap(const tally_store *s)
{
    int count = 0;

    for (int m = 0; m < s->count; m++)
        count += s->clients[m].in_flight > 1;
    if (count == 0 || !s->job->observer->said) return;
    say(s->job->observer,
        "%d of %d worker%s overlapped computation and communication, with %d batches in flight",
        count, s->count, tally_text_plural((uint64_t)s->count), s->job->in_flight);
}

tally_status tally_store_sum_up(tally_store *s, double seconds)
{
    const server_job *job = s->job;
    const tally_traffic *t = &job->comm->traffic[TALLY_EXCHANGE];
    double steps = (double)step_reporter_finish(&s->reporter, seconds);
    /* Workers send to servers only: what these received is what those sent. */
    bool apart = job->servers < job->comm->size;
    uint64_t mine[] = {t->bytes_sent + (apart ? t->bytes_received : 0),
                       t->sent_away + (apart ? t->received_away : 0)};
    TALLY_SCOPED uint64_t(*all)[2] = NULL;
    double bytes = 0, away = 0;

    s->tale->idle = seconds > 0 ? s->idle / seconds : 0;
    TALLY_TRY(tally_gather_new(s->group, mine, sizeof mine, &all));
    for (int r = 0; r < s->servers; r++) {
        bytes += (double)all[r][0];
        away += (double)all[r][1];
    }
    if (steps > 0) {
        s->result->bytes_sent_per_step = bytes / job->comm->size / steps;
        s->result->bytes_away_per_step = away / job->comm->size / steps;
    }
    tally_server_stats_set_updates(s->tale, tally_store_updates(s));
    if (s->index > 0) return TALLY_OK;
    warn_of_few_updates(s, (uint64_t)steps);
    tell_of_own_samples(s);
    if (steps >= MIN_STEPS_FOR_SHARES) warn_of_idle_workers(s);
    fair_share_warn(s);
    tell_of_overlap(s);
    return tally_server_stats_report(s->tale, job->codec, job->observer);
}
