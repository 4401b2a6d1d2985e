/* blame.c — excludes the hosts that make a job fail.
 *
 *     a failure that would repeat there, such as a full disk    at once
 *     a process that crashes or is killed                       the third time; on a host
 *                                                               that has not trained, the second */

#include "cli/elastic/policy/blame.h"

#include "base/system/running_clock.h"
#include "cli/elastic/admission.h"

#include <stdio.h>
#include <string.h>

enum { MAX_CHARGES = 3 };

static const double charge_timeouts = 120; /* after which a charge expires */

host *blame_charge(host_table *t, const outcome *o, bool is_last)
{
    const double now = tally_running_seconds();

    EACH_HOST(h, t)
    {
        if (!h->processes || strcmp(h->entry.name, o->culprit) != 0) continue;
        if (h->proven && now - h->charge_time > charge_timeouts * t->job->timeout)
            h->charges = 0;
        h->charge_time = now;
        h->charges += h->proven ? 1 : 2;
        if (is_last || h->charges >= MAX_CHARGES) return h;
    }
    return NULL;
}

/* What fails on more than half of the hosts is a fault of the job. */
bool blame_may_exclude(const host_table *t, uint64_t exclusions)
{
    const uint64_t available = admission_available(t);

    return available > t->job->min_hosts && exclusions + 1 < available;
}

void blame_take_kernels(host_table *t, host *h, const char *kernels)
{
    char *first = t->history->kernels;

    if (strcmp(h->kernels, kernels) == 0) return;
    snprintf(h->kernels, sizeof h->kernels, "%s", kernels);
    if (!*first) memcpy(first, h->kernels, sizeof h->kernels);
    if (strcmp(first, h->kernels) != 0 && !t->job->has_real_ranks)
        history_add(
            t->history, true,
            "warning: host %s has the matrix kernels \"%s\", and the run began with \"%s\": "
            "the weights may not be bit-identical to those of a run on equal hosts",
            h->entry.name, kernels, first);
}

/* The kernels of the most processes; in a tie, those with which the run began. */
static const char *majority_kernels(const host_table *t)
{
    const char *chosen = "";
    uint64_t max_votes = 0;

    EACH_HOST(h, t)
    {
        uint64_t votes = strcmp(h->kernels, t->history->kernels) == 0;

        EACH_HOST(other, t)
        {
            if (strcmp(h->kernels, other->kernels) == 0) votes += 2 * other->processes;
        }
        if (votes <= max_votes) continue;
        max_votes = votes;
        chosen = h->kernels;
    }
    return chosen;
}

bool blame_kernels(host_table *t)
{
    const char *majority = majority_kernels(t);
    bool found = false;

    EACH_HOST(h, t)
    {
        if (!h->processes || strcmp(h->kernels, majority) == 0) continue;
        host_exclude(
            t, h,
            "its matrix kernels give other bits, and this run needs the same on all hosts");
        found = true;
    }
    return found;
}
