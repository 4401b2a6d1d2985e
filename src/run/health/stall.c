/* stall.c — reports ranks that hold up a run, through the watchdog if there is one.
 *
 * A rank that waits outside Tally, or computes endlessly, appears to make progress, so only a given
 * --timeout ends it.  Point-to-point messages and collectives on sub-communicators are not checked
 * for mismatches. */

#include "run/health/stall.h"

#include "base/digits.h"
#include "base/option.h"
#include "comm/job_ranks.h"
#include "comm/monitor/watch.h"
#include "comm/transport/virtual/pool.h"
#include "run/plan/request.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    MAX_WATCHED = 32
}; /* virtual ranks in a process: each takes a thread and a socket */

enum { MAX_SPEAKING_RANKS = 8 };

/* In a larger job, the first and the last rank speak for all: one of them may be the late one. */
static bool speaks(const tally_comm *c)
{
    return c->size <= MAX_SPEAKING_RANKS || c->rank == 0 || c->rank == c->size - 1;
}

static void report_wait(void *context, tally_comm *c, int peer, int tag, double seconds)
{
    const stall_monitor *m = context;
    char message[256], who[64] = "any rank";

    if ((m->collective && tally_watch_ask(c)) || !m->observer->warned || !speaks(c))
        return;
    if (peer >= 0) snprintf(who, sizeof who, "rank %d", tally_job_rank(c, peer));
    snprintf(
        message, sizeof message,
        "rank %d has waited %s s for %s in step %llu (%s); it may be slow, stopped "
        "or dead",
        tally_job_rank(c, c->rank), TALLY_DIGITS(seconds, 3), who,
        (unsigned long long)*m->step + 1,
        tag / 4096 == TALLY_EXCHANGE ? "exchange" : "control");
    m->observer->warned(m->observer->context, message);
}

/* Names a tag after the first tensor of its gradient bucket. */
static void name_tag(void *context, int tag, char *text, size_t capacity)
{
    const job_outline *job = context;
    size_t k = (size_t)(tag % TALLY_TAG(1, 0)) / 2;

    text[0] = '\0';
    if (tag / TALLY_TAG(1, 0) != TALLY_EXCHANGE || k >= job->bucket_count) return;
    snprintf(text, capacity, "%s",
             tally_layout_tensor(job->layout, job->buckets[k].first)->name);
}

void tally_stall_open(stall_monitor *m, tally_comm *c, const tally_observer *observer,
                      const uint64_t *step, double patience)
{
    *m = (stall_monitor){.comm = c, .observer = observer, .step = step};
    c->stalled = report_wait;
    c->stalled_context = m;
    c->patience = patience;
}

tally_status tally_stall_watch(stall_monitor *m, job_outline job)
{
    const tally_watch_terms config = {
        .timeout = job.options->timeout,
        .stalled = m->observer->stalled,
        .observer = m->observer->context,
        .name = name_tag,
        .context = &m->job,
        .awaits_progress = m->awaits_progress,
        .has_other_threads = m->has_other_threads,
        .on_virtual_ranks = (size_t)m->comm->size <=
                            MAX_WATCHED * tally_pool_placement(m->comm).processes};

    m->job = job;
    return tally_watch_open(m->comm, &config);
}

/* A resumed run has all its options from the manifest, whether they were given or not. */
bool tally_stall_has_default_timeout(const tally_run *run, const tally_config *o)
{
    const double initial =
        strtod(tally_options_find(&tally_config_about, "timeout")->initial, NULL);

    return o->timeout >= initial && o->timeout <= initial &&
           !request_overrides(run->config, "timeout");
}

bool tally_stall_close(stall_monitor *m)
{
    if (m->comm) tally_watch_disown(m->comm, &m->job);
    if (!m->comm || m->comm->stalled_context != m) return false;
    m->comm->stalled = NULL;
    return true;
}
