/* file_relay.c — under --sync, when the supervisor passes a job's files on.
 *
 * It does so before each launch but the first.  Since a host may be lost, a program's results are also
 * fetched while it runs: after a tenth of the launch's age, within 5 to 60 s, and at most a tenth of the
 * time. */

#include "cli/elastic/file_relay.h"

#include "base/system/running_clock.h"

#include <math.h>
#include <string.h>
#include <xxhash.h>

static const double min_pause = 5, max_pause = 60, max_share = 0.1;

static uint64_t hash_hosts(const host_table *t)
{
    uint64_t hash = 0;

    EACH_HOST(h, t)
    {
        if (h->state == HOST_READY)
            hash = XXH3_64bits_withSeed(&h->since, sizeof h->since,
                                        hash + (h->planned > 0));
    }
    return hash;
}

static size_t count_members(const host_table *t)
{
    size_t count = 0;

    EACH_HOST(h, t) count += h->processes && !host_is_local(h);
    return count;
}

/* The members come first, in the order of their ranks.  A host that has returned may have results too. */
static tally_status start(file_relay *r, const host_table *t, bool is_periodic)
{
    r->current = (sync_relay){.job = t->job->plan->sync, .is_periodic = is_periodic};
    r->hosts = hash_hosts(t);
    r->started = tally_running_seconds();
    EACH_HOST(h, t)
    {
        if (h->processes && !host_is_local(h))
            command_add(&r->current.sources, "%s", h->entry.name);
    }
    EACH_HOST(h, t)
    {
        if (is_periodic || h->state != HOST_READY || host_is_local(h)) continue;
        if (!h->processes) command_add(&r->current.sources, "%s", h->entry.name);
        if (h->planned) command_add(&r->current.targets, "%s", h->entry.name);
    }
    return sync_relay_start(&r->current);
}

void file_relay_tend(file_relay *r, host_table *t, double since)
{
    const double now = tally_running_seconds();
    bool has_ended = false;

    if (!t->job->plan->sync || t->job->trains) return;
    if (!r->members) r->members = count_members(t);
    r->fetched = fmax(r->fetched, since);
    if (!r->members || now < fmax(r->due, since + min_pause)) return;
    const tally_status status = r->current.job
                                    ? sync_task_poll(&r->current.task, &has_ended)
                                    : start(r, t, true);

    if (!status && !has_ended) return;
    if (status)
        history_add(t->history, true,
                    "the fetch of the program's files will be repeated: %s",
                    tally_error_sentence());
    else
        r->fetched = r->started;
    sync_relay_close(&r->current, false);
    r->due = fmax(now + fmin(fmax(max_share * (now - since), min_pause), max_pause),
                  r->started + (now - r->started) / max_share);
}

static bool is_needed(const host_table *t)
{
    if (!t->job->plan->sync || !t->has_launched) return false;
    EACH_HOST(h, t)
    {
        if (h->planned && host_is_local(h)) return true;
    }
    return !t->job->trains;
}

/* Returns false for a failure that the other hosts would have too. */
static bool drop_failed_host(const file_relay *r, host_table *t)
{
    EACH_HOST(h, t)
    {
        if (t->job->trains
                ? !host_is_local(h)
                : strcmp(h->entry.name, sync_task_host(&r->current.task)) != 0)
            continue;
        host_exclude(t, h, tally_error_sentence());
        return true;
    }
    return false;
}

tally_status file_relay_prepare(file_relay *r, host_table *t, bool *is_ready)
{
    bool has_ended = false;

    *is_ready = false;
    if ((r->current.is_periodic || r->hosts != hash_hosts(t)) &&
        !sync_relay_close(&r->current, false))
        return TALLY_OK;
    *is_ready = !is_needed(t);
    if (*is_ready) return TALLY_OK;
    if (!r->current.job) return start(r, t, false);
    const tally_status status = sync_task_poll(&r->current.task, &has_ended);

    if (!has_ended || (status && !drop_failed_host(r, t))) return status;
    sync_relay_close(&r->current, false);
    if (status) return TALLY_OK;
    if (count_members(t) < r->members)
        history_add(
            t->history, true,
            "WARNING: the next launch may lack what the program has written on a lost host in the last %.0f s",
            tally_running_seconds() - r->fetched);
    r->members = 0;
    *is_ready = true;
    return TALLY_OK;
}
