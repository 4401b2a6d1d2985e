/* admission.c — which run the hosts' folders hold, and which hosts take part in a launch. */

#include "cli/elastic/admission.h"

#include <string.h>

/* ---- the run ---- */

static const json_t *stored_on(const host *h)
{
    return json_object_get(h->hello, "history");
}

static bool holds_run(const host *h)
{
    return json_is_true(json_object_get(h->hello, "holds"));
}

static bool has_our_command(const host_table *t, const host *h)
{
    return strcmp(message_text(stored_on(h), "command"), t->job->command_hash) == 0;
}

static bool is_newer(const host *a, const host *b)
{
    static const char *const keys[] = {"term", "launch", "saved"};

    for (size_t i = 0; b && i < sizeof keys / sizeof *keys; i++) {
        const int64_t x = message_number(stored_on(a), keys[i]),
                      y = message_number(stored_on(b), keys[i]);

        if (x != y) return x > y;
    }
    return !b;
}

/* A host that joined just before the others were lost has the history, but no run yet. */
static const host *newest_run(const host_table *t)
{
    const host *newest = NULL;

    EACH_HOST(h, t)
    {
        const bool counts = t->job->resumes
                                ? *message_text(h->hello, "manifest") != '\0'
                                : holds_run(h) || has_our_command(t, h);

        if (h->state == HOST_READY && counts && is_newer(h, newest)) newest = h;
    }
    return newest;
}

/* A host that has not answered is assumed to be like one that has. */
static uint64_t listed_slots(const host_table *t)
{
    uint64_t typical = 1, sum = 0;

    EACH_HOST(h, t)
    {
        if (h->state == HOST_READY) typical = host_slots(h);
    }
    EACH_HOST(h, t)
    {
        if (h->listed) sum += host_slots(h) ? host_slots(h) : typical;
    }
    return t->job->needs_one_host ? typical : sum;
}

tally_status admission_find_run(host_table *t, elastic_job *job, json_t **manifest)
{
    const host *source = job->folder ? newest_run(t) : NULL;

    if (job->resumes && !source)
        return TALLY_FAIL(FILE,
                          "cannot resume %s: none of the hosts has its manifest.json",
                          job->folder);
    if (source && !job->resumes && !has_our_command(t, source))
        return TALLY_FAIL(BUSY,
                          "%s on host %s already holds the run of another command: "
                          "continue it with --resume %s, or choose another --output",
                          job->folder, source->entry.name, job->folder);
    if (source) history_adopt(t->history, stored_on(source));
    if (job->resumes) {
        *manifest = json_incref(json_object_get(source->hello, "manifest"));
        TALLY_TRY(job_take_manifest(job, json_string_value(*manifest)));
    }
    EACH_HOST(h, t)
    history_raise_term(t->history, message_number(stored_on(h), "term"));
    job_choose_ranks(job, (uint64_t)t->history->ranks, listed_slots(t));
    t->history->ranks = (int64_t)job->ranks;
    return TALLY_OK;
}

static bool describe_same_run(const json_t *a, const json_t *b)
{
    if (!json_is_string(a) || !json_is_string(b)) return false;
    json_auto_t *x = json_loads(json_string_value(a), 0, NULL);
    json_auto_t *y = json_loads(json_string_value(b), 0, NULL);

    return x && y && strcmp(message_text(x, "run"), message_text(y, "run")) == 0;
}

bool admission_accepts(const host_table *t, const host *h, const json_t *manifest)
{
    return !holds_run(h) ||
           strcmp(message_text(stored_on(h), "id"), t->history->id) == 0 ||
           describe_same_run(manifest, json_object_get(h->hello, "manifest"));
}

/* ---- the members ---- */

uint64_t admission_available(const host_table *t)
{
    uint64_t count = 0;

    EACH_HOST(h, t) count += h->listed && h->state == HOST_READY;
    return count;
}

/* With more hosts than ranks, those that may have parts of the checkpoint come first. */
enum { PRIORITIES = 4 };

static int priority_of(const host *h)
{
    if (h->processes && h->proven) return 0;
    return holds_run(h) ? 1 : h->processes ? 2 : 3;
}

/* Only one host leaves per launch: two might hold the only copies of a part. */
static const host *find_leaving(const host_table *t, bool redundant)
{
    EACH_HOST(h, t)
    {
        if (redundant && h->processes && !h->listed) return h;
    }
    return NULL;
}

/* Gives each member its first process, and returns how many there are. */
static uint64_t choose_members(host_table *t, uint64_t max_hosts, bool redundant)
{
    const host *leaving = find_leaving(t, redundant);
    uint64_t count = 0;

    EACH_HOST(h, t) h->planned = 0;
    for (int priority = 0; priority < PRIORITIES; priority++)
        EACH_HOST(h, t)
        {
            const bool stays = h->processes && h != leaving && t->job->folder;

            if (h->state != HOST_READY || !(h->listed || stays) ||
                priority_of(h) != priority || count == max_hosts)
                continue;
            h->planned = 1;
            count++;
        }
    return count;
}

bool admission_plan(host_table *t, bool redundant)
{
    const elastic_job *job = t->job;
    uint64_t limit = job->max_processes ? job->max_processes : UINT64_MAX, members = 0;
    bool differs = false;

    if (job->trains && (job->ranks < limit || job->needs_one_host)) limit = job->ranks;
    const uint64_t max_hosts = job->needs_one_host ? 1 : limit;

    EACH_HOST(h, t) members += h->processes > 0;
    uint64_t count =
        choose_members(t, max_hosts, (redundant && members > 1) || max_hosts == 1);

    for (uint64_t before = 0; count > before;) {
        before = count;
        EACH_HOST(h, t)
        {
            if (!h->planned || count == limit ||
                (h->planned >= host_slots(h) && !job->needs_one_host))
                continue;
            h->planned++;
            count++;
        }
    }
    EACH_HOST(h, t) differs |= h->planned != h->processes;
    return differs;
}
