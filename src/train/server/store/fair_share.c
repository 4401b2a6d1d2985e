/* fair_share.c — keeps some workers from taking most of the samples.
 *
 * On shards, a worker starts only while it is a few batches ahead of the slowest at most, so that each
 * shard counts as in a synchronous run.  Otherwise only a server that also computes is limited:
 *
 *     a push of another worker      credit += max_lead work / number of other workers
 *     a push of a limited worker    credit -= work
 *
 * The workers on the server's host wait for no link, so on a slow one they would train almost alone.
 * They are limited; if there is only one host, rank 0 is.  Work counts both in batches and in seconds
 * of computation, and either credit lets a worker start.  A slow worker earns seconds as quickly as a
 * fast one, so it delays nobody after its first push.  Nobody waits for a worker whose push is overdue. */

#include "base/scalar.h"
#include "data/shards.h"
#include "train/common/async_stats.h"
#include "train/server/store/serve.h"

#include <math.h>

/* Other consistency models limit the lead themselves, and a program sets its own pace. */
static bool needs_limit(const tally_store *s)
{
    return !s->consistency->need && !s->consistency->may_start &&
           !s->job->options->program && server_max_lead(s->job->options) > 0;
}

/* ---- workers with their own shards ---- */

uint64_t fair_share_fewest_batches(const tally_store *s)
{
    uint64_t fewest = UINT64_MAX;

    for (const tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->presence != LOST) fewest = tally_min(fewest, p->assigned_batches);
    return fewest == UINT64_MAX ? 0 : fewest;
}

/* The lead absorbs varying step times.  The worker with the fewest batches never waits. */
bool fair_share_is_ahead(const tally_store *s, const tally_client *p)
{
    enum { MAX_LEAD_BATCHES = 4 };

    return tally_sampler_is_partitioned(s->job->sampler) && needs_limit(s) &&
           tally_store_coordinates(s) &&
           p->assigned_batches > fair_share_fewest_batches(s) +
                                     tally_max(p->turn_length, MAX_LEAD_BATCHES);
}

/* ---- a server that computes ---- */

/* A replay cannot repeat decisions that depend on a clock. */
static bool applies(const tally_store *s)
{
    const tally_server *o = s->job->options;

    return s->servers == 1 && s->count > 1 && s->count == s->job->comm->size &&
           needs_limit(s) && !o->record && !o->replay &&
           !tally_sampler_is_partitioned(s->job->sampler);
}

static bool is_limited(const tally_store *s, const tally_client *p)
{
    const tally_comm *c = s->job->comm;

    return c->nodes > 1 ? tally_comm_link(c, p->rank) == TALLY_NEAR
                        : p->rank == c->rank;
}

/* When p's next message is overdue.  Before its first push, the time of its link is unknown. */
static double due_time(const tally_client *p)
{
    static const double factor = 4, margin_seconds = 0.25;

    return p->received ? p->heard + factor * p->push_interval + margin_seconds
                       : (double)INFINITY;
}

static void add(worker_work *sum, double factor, worker_work work)
{
    sum->batches += factor * work.batches;
    sum->seconds += factor * work.seconds;
}

/* The others' present turns are not credited yet, so a push is charged only with the next one. */
void fair_share_count(tally_store *s, tally_client *p, bool is_valid)
{
    const worker_work work = {(double)tally_client_assignment(p, 0)->reply.batches,
                              is_valid ? fmax(p->push.computing - p->tale->computing, 0)
                                       : 0};
    int others = 1;

    if (!applies(s)) return;
    if (is_limited(s, p)) {
        add(&p->credit, -1, p->last_push);
        p->last_push = work;
        return;
    }
    /* Overlapped pushes may arrive together, so the estimate falls gradually. */
    p->push_interval =
        p->pushed > 0 ? fmax(p->heard - p->pushed, p->push_interval / 2) : p->max_quiet;
    p->pushed = p->heard;
    for (const tally_client *q = s->clients; q < s->clients + s->count; q++)
        others += q != p && q->presence != LOST && !is_limited(s, q) &&
                  p->heard < due_time(q);
    for (tally_client *q = s->clients; q < s->clients + s->count; q++)
        if (is_limited(s, q))
            add(&q->credit, server_max_lead(s->job->options) / others, work);
}

bool fair_share_is_exceeded(const tally_client *p)
{
    return p->credit.batches < 0 && p->credit.seconds <= 0;
}

double fair_share_deadline(const tally_store *s)
{
    bool is_any_waiting = false;
    double deadline = 0;

    for (const tally_client *p = s->clients; p < s->clients + s->count; p++)
        is_any_waiting |= fair_share_is_exceeded(p);
    if (!is_any_waiting) return (double)INFINITY;
    for (const tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->presence == WORKING && !is_limited(s, p))
            deadline = fmax(deadline, due_time(p));
    return deadline;
}

bool fair_share_release(tally_store *s)
{
    const double deadline = fair_share_deadline(s);

    if (isinf(deadline) || tally_store_now(s) < deadline) return false;
    for (tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (fair_share_is_exceeded(p)) p->credit = (worker_work){0};
    return true;
}

/* ---- what the limit costs ---- */

/* The samples that the workers could have computed so far without the limit, relative to those that they
 * have: each would have continued at the rate of its remaining time. */
static double slowdown(const tally_store *s)
{
    const double seconds = tally_store_now(s) - s->reporter.begun;
    double factor = 1;

    for (const tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->limited_seconds > 0 && p->limited_seconds < seconds)
            factor += tally_server_stats_share(s->tale, p->tale) * p->limited_seconds /
                      (seconds - p->limited_seconds);
    return factor;
}

void fair_share_warn(tally_store *s)
{
    static const double min_slowdown = 1.5;

    if (s->has_named_max_lead || slowdown(s) < min_slowdown) return;
    s->has_named_max_lead = true;
    tally_store_warn(
        s,
        "--trainer.max_lead %g makes the server's host wait for the other workers; with --trainer.max_lead 0 the run would be faster, but that host would train on most of the samples",
        server_max_lead(s->job->options));
}

/* A long run warns before its end, but not for a slow start. */
void fair_share_count_wait(tally_store *s, double seconds)
{
    enum { MIN_SECONDS = 30, MIN_PUSHES_PER_WORKER = 10 };

    if (!applies(s) || s->phase != RUNNING || s->tickets.next == s->tickets.end) return;
    for (tally_client *p = s->clients; p < s->clients + s->count; p++)
        if (p->presence == WAITING && fair_share_is_exceeded(p))
            p->limited_seconds += seconds;
    if (tally_store_now(s) - s->reporter.begun >= MIN_SECONDS &&
        s->tale->pushes >= MIN_PUSHES_PER_WORKER * (uint64_t)s->count)
        fair_share_warn(s);
}
