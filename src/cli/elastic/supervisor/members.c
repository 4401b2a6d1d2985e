/* members.c — the supervisor's hosts as they arrive, report, fail and leave. */

#include "base/system/running_clock.h"
#include "cli/elastic/admission.h"
#include "cli/elastic/policy/blame.h"
#include "cli/elastic/supervisor.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>

static void remove_member(supervisor *s, const host *h)
{
    if (h->processes) s->redundant = s->has_waited = false;
    if (h->processes && s->launch.phase != LAUNCH_NONE) s->launch.lost_host = true;
}

static void lose_host(supervisor *s, host *h, const char *reason)
{
    remove_member(s, h);
    host_fail(&s->hosts, h, reason);
}

void members_exclude(supervisor *s, host *h, const char *reason)
{
    remove_member(s, h);
    host_exclude(&s->hosts, h, reason);
}

/* The other hosts connect again, and so report what they hold by now. */
static void find_run_again(supervisor *s, const host *holder)
{
    history_add(&s->history, true,
                "host %s holds step %" PRId64
                " of a run with the same options; the job changes to the furthest run",
                holder->entry.name, message_number(holder->hello, "step"));
    if (s->launch.phase != LAUNCH_NONE) launch_end(s);
    EACH_HOST(h, &s->hosts)
    {
        if (h != holder) host_disconnect(h);
        h->retry = h->attempts = 0;
    }
    if (s->job.adds_ranks) s->job.ranks = 0;
    s->knows_run = s->redundant = s->incomplete = s->has_trained = false;
}

bool members_check_folder(supervisor *s, host *h, bool may_change_run)
{
    const held_run held = admission_compare(&s->hosts, h, s->manifest);
    const int64_t step = message_number(h->hello, "step");
    char reason[128];

    snprintf(reason, sizeof reason,
             "its run folder holds step %" PRId64
             " of another run, which stays as it is",
             step);
    if (held == HELD_OTHER_OPTIONS)
        members_exclude(s, h, reason);
    else if (held == HELD_FURTHER_RUN && may_change_run)
        find_run_again(s, h);
    else if (held != HELD_THIS_RUN)
        history_add(
            &s->history, true,
            "host %s holds step %" PRId64
            " of a shorter run with the same options, which moves to %s/superseded-*",
            h->entry.name, step, s->job.folder);
    return held != HELD_OTHER_OPTIONS;
}

static void take_hello(supervisor *s, host *h, json_t *message)
{
    h->hello = json_incref(message);
    h->speed = fmax(h->speed, json_number_value(json_object_get(message, "speed")));
    if (s->knows_run && !members_check_folder(s, h, true)) return;
    if (s->knows_run || s->announced)
        history_add(&s->history, true, "host %s has arrived", h->entry.name);
    h->state = HOST_READY;
    h->since = tally_running_seconds();
    h->attempts = 0;
}

/* What a host refuses would repeat.  Another supervisor ends the job, unless it has only a host
 * that was about to join. */
static tally_status take_refusal(supervisor *s, host *h, const json_t *message)
{
    const tally_status status = (tally_status)message_number(message, "value");
    const char *reason = tally_json_text_at(message, "text");
    uint64_t others = 0;

    EACH_HOST(other, &s->hosts) others += other != h && other->state != HOST_ABSENT;
    if (s->knows_run && h->state != HOST_READY)
        lose_host(s, h, reason);
    else if (status != TALLY_BUSY && others >= s->job.min_hosts)
        members_exclude(s, h, reason);
    else
        return tally_fail(status, __FILE__, __LINE__, __func__, "host %s: %s",
                          h->entry.name, reason);
    return TALLY_OK;
}

static tally_status take_report(supervisor *s, host *h, json_t *message)
{
    if (message_number(message, "launch") != history_launch_id(&s->history))
        return TALLY_OK;
    if (message_is(message, "kernels"))
        blame_take_kernels(&s->hosts, h, tally_json_text_at(message, "text"));
    if (message_is(message, "connected")) s->partitions.is_connected = true;
    partition_take(&s->partitions, &s->hosts, h, message);
    return launch_take(s, h, message);
}

tally_status members_serve(supervisor *s, host *h)
{
    if (!h->listed && !h->processes &&
        (h->state != HOST_ABSENT || h->preparation.pid)) {
        if (h->state == HOST_READY)
            history_add(&s->history, true, "host %s has left", h->entry.name);
        host_disconnect(h);
    }
    if (h->listed && h->state == HOST_ABSENT && tally_running_seconds() >= h->retry)
        TALLY_TRY(host_connect(&s->hosts, h));
    for (json_t *next; (next = channel_receive(&h->agent));) {
        json_auto_t *message = next;

        if (message_is(message, "hello"))
            take_hello(s, h, message);
        else if (message_is(message, "refused"))
            TALLY_TRY(take_refusal(s, h, message));
        else
            TALLY_TRY(take_report(s, h, message));
    }
    const char *failure = host_tend(&s->hosts, h);

    if (failure) lose_host(s, h, failure);
    return TALLY_OK;
}
