/* admission.c — which run the hosts' folders hold, and which hosts take part in a launch. */

#include "cli/elastic/admission.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "cli/elastic/policy/identity.h"
#include "cli/elastic/policy/placement.h"
#include "data/messages/advice.h"
#include "run/checkpoint/checked_json.h"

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

static int64_t step_on(const host *h)
{
    return message_number(h->hello, "step");
}

static const char *id_on(const host *h)
{
    return tally_json_text_at(stored_on(h), "id");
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

static bool is_source(const host_table *t, const host *h)
{
    return h->state == HOST_READY &&
           (!t->job->resumes || *tally_json_text_at(h->hello, "manifest"));
}

/* The host with the latest history of the run that this one holds. */
static const host *latest_of_run(const host_table *t, const host *holder)
{
    EACH_HOST(h, t)
    {
        if (is_source(t, h) && strcmp(id_on(h), id_on(holder)) == 0 &&
            is_newer(h, holder))
            holder = h;
    }
    return holder;
}

/* A host that joined just before the others were lost has the history, but no checkpoint. */
static int64_t progress_on(const host *h)
{
    const int64_t saved = message_number(stored_on(h), "saved");

    return step_on(h) > saved ? step_on(h) : saved;
}

static json_t *description_on(const host *h)
{
    return h ? json_loads(tally_json_text_at(h->hello, "manifest"), 0, NULL) : NULL;
}

static int64_t rewinds_on(const host *h)
{
    return message_number(h->hello, "rewinds");
}

/* A host that was absent when the run went back has only abandoned progress. */
static bool is_further(const host *a, const host *b)
{
    return rewinds_on(a) != rewinds_on(b) ? rewinds_on(a) > rewinds_on(b)
                                          : progress_on(a) > progress_on(b);
}

static const host *furthest_run(const host_table *t)
{
    char difference[MAX_DIFFERENCE_BYTES];
    const host *furthest = NULL;

    EACH_HOST(h, t)
    {
        if (!is_source(t, h) || (furthest && !is_further(h, furthest))) continue;
        if (t->job->resumes ||
            identity_matches(t->history, stored_on(latest_of_run(t, h)), difference))
            furthest = h;
    }
    return furthest ? latest_of_run(t, furthest) : NULL;
}

static tally_status check_folders_empty(const host_table *t)
{
    char difference[MAX_DIFFERENCE_BYTES];

    EACH_HOST(h, t)
    {
        if (!holds_run(h)) continue;
        identity_matches(t->history, stored_on(h), difference);
        return TALLY_FAIL(BUSY,
                          "%s on host %s already holds the run of another command%s: "
                          "continue it with --resume %s, or choose another --output",
                          t->job->folder, h->entry.name, difference,
                          TALLY_QUOTED(t->job->folder));
    }
    return TALLY_OK;
}

/* The ranks go back.  The job needs the options of that checkpoint, and none of the later ones. */
static tally_status go_back(host_table *t, const json_t *current, json_t **manifest)
{
    json_auto_t *description = NULL;
    TALLY_SCOPED char *text = NULL;

    TALLY_TRY(resume_point_describe(&t->job->resume, current, &description));
    TALLY_TRY(tally_checked_json_print(description, &text));
    t->history->saved = 0;
    t->goes_back = true;
    *manifest = json_string(text);
    return *manifest ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the manifest");
}

/* A new run would overwrite what is left, such as the best model. */
static tally_status check_undamaged(const host_table *t)
{
    EACH_HOST(h, t)
    {
        if (json_is_true(json_object_get(h->hello, "damaged")))
            return TALLY_FAIL(
                FILE,
                "cannot resume %s: host %s has parts of a run there, but no manifest.json",
                t->job->folder, h->entry.name);
    }
    return TALLY_OK;
}

/* No host has a manifest.  The run is missing only if all can say that they have no other part. */
static tally_status start_anew(host_table *t, elastic_job *job)
{
    EACH_HOST(h, t)
    {
        if (h->listed && h->state != HOST_READY)
            return TALLY_FAIL(NETWORK,
                              "cannot tell whether host %s holds the run %s; to start "
                              "without that host, leave out --resume",
                              h->entry.name, job->folder);
        if (holds_run(h) || progress_on(h) > 0) return TALLY_OK;
    }
    TALLY_TRY(job_start_anew(job));
    return identity_resolve(t->history, job);
}

tally_status admission_find_run(host_table *t, elastic_job *job, json_t **manifest)
{
    const host *source = job->folder ? furthest_run(t) : NULL;
    json_auto_t *current = description_on(source);

    if (!source && job->may_start) TALLY_TRY(check_undamaged(t));
    if (job->resumes && !source && job->may_start) TALLY_TRY(start_anew(t, job));
    if (job->resumes && !source && !job->resume.changes_folder)
        return TALLY_FAIL(FILE,
                          "cannot resume %s: none of the hosts has its manifest.json",
                          job->folder);
    if (!source) TALLY_TRY(check_folders_empty(t));
    if (source) history_adopt(t->history, stored_on(source));
    if (resume_point_is_pending(&job->resume, current))
        TALLY_TRY(go_back(t, current, manifest));
    else if (job->resumes && source)
        *manifest = json_incref(json_object_get(source->hello, "manifest"));
    if (job->resumes) TALLY_TRY(job_take_manifest(job, json_string_value(*manifest)));
    EACH_HOST(h, t)
    history_raise_term(t->history, message_number(stored_on(h), "term"));
    placement_choose(t, job);
    return TALLY_OK;
}

/* What is too damaged to name its run is left to the ranks, which set it aside or refuse it. */
static bool may_hold_resumed(const host *h, const json_t *manifest)
{
    const char *held = json_string_value(json_object_get(h->hello, "run"));

    if (!manifest) return false;
    json_auto_t *description = json_loads(json_string_value(manifest), 0, NULL);

    return !held || strcmp(held, tally_json_text_at(description, "run")) == 0;
}

held_run admission_compare(const host_table *t, const host *h, const json_t *manifest)
{
    char difference[MAX_DIFFERENCE_BYTES];

    if (!holds_run(h) || strcmp(id_on(h), t->history->id) == 0 ||
        may_hold_resumed(h, manifest))
        return HELD_THIS_RUN;
    if (t->job->resumes || !identity_matches(t->history, stored_on(h), difference))
        return HELD_OTHER_OPTIONS;
    return step_on(h) > t->history->saved ? HELD_FURTHER_RUN : HELD_SHORTER_RUN;
}

/* ---- the members ---- */

uint64_t admission_available(const host_table *t)
{
    uint64_t count = 0;

    EACH_HOST(h, t) count += h->listed && h->state == HOST_READY;
    return count;
}

bool admission_lacks_host(const host_table *t)
{
    EACH_HOST(h, t)
    {
        const bool keeps_failing =
            h->is_excluded && !h->was_partitioned && h->exclusions > MAX_EARLY_RETRIES;

        if (h->state != HOST_READY && !keeps_failing) return true;
    }
    return false;
}

static bool has_later_checkpoint(const host *a, const host *b)
{
    return rewinds_on(a) != rewinds_on(b) ? rewinds_on(a) > rewinds_on(b)
                                          : step_on(a) > step_on(b);
}

/* The files of single ranks that a host has of the checkpoint to resume; NULL if it lacks that one. */
static const json_t *parts_on(const host_table *t, const host *h, const host *newest)
{
    if (h->state != HOST_READY || !newest) return NULL;
    if (t->goes_back) return json_object_get(h->hello, "named_parts");
    return has_later_checkpoint(newest, h) ? NULL : json_object_get(h->hello, "parts");
}

/* Adds the names to the set, and returns whether one is new. */
static bool add_parts(json_t *set, const json_t *names)
{
    const size_t before = json_object_size(set);

    for (size_t i = 0; i < json_array_size(names); i++)
        json_object_set_new(set, json_string_value(json_array_get(names, i)),
                            json_true());
    return json_object_size(set) > before;
}

/* With more hosts than ranks, those that have parts of the checkpoint come first. */
static void set_priorities(host_table *t)
{
    json_auto_t *found = json_object();
    const host *newest = NULL;

    EACH_HOST(h, t)
    {
        if (h->state == HOST_READY && (!newest || has_later_checkpoint(h, newest)))
            newest = h;
    }
    EACH_HOST(h, t)
    {
        const json_t *parts = parts_on(t, h, newest);
        const bool has_new_part = add_parts(found, parts);

        if (h->processes && h->proven)
            h->priority = HOST_HAS_TRAINED;
        else if (parts)
            h->priority = has_new_part ? HOST_HAS_NEW_PART : HOST_HAS_CHECKPOINT;
        else if (holds_run(h))
            h->priority =
                step_on(h) >= t->history->saved ? HOST_HAS_SAVED : HOST_HAS_RUN;
        else
            h->priority = h->processes ? HOST_IS_MEMBER : HOST_IS_EMPTY;
    }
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
    for (host_priority priority = 0; priority <= HOST_IS_EMPTY; priority++)
        EACH_HOST(h, t)
        {
            const bool stays = h->processes && h != leaving && t->job->folder;

            if (h->state != HOST_READY || !(h->listed || stays) ||
                h->priority != priority || count == max_hosts)
                continue;
            h->planned = 1;
            count++;
        }
    return count;
}

/* The fastest member with a free slot; in a tie, the one with the fewest processes. */
static host *next_free_slot(const host_table *t, uint64_t processes_per_slot)
{
    host *next = NULL;

    EACH_HOST(h, t)
    {
        if (!h->planned ||
            (h->planned >= processes_per_slot * tally_max(placement_slots(t, h), 1) &&
             !t->job->needs_one_host))
            continue;
        if (!next || h->relative_speed > next->relative_speed ||
            (h->relative_speed >= next->relative_speed && h->planned < next->planned))
            next = h;
    }
    return next;
}

/* Real ranks form whole replicas, and share slots if there are too few for one. */
static uint64_t count_real_ranks(const host_table *t, uint64_t limit)
{
    uint64_t slots = 0;

    EACH_HOST(h, t) slots += h->planned ? placement_slots(t, h) : 0;
    slots = tally_min(slots, limit);
    return tally_max(slots - slots % t->job->rank_unit, t->job->min_ranks);
}

bool admission_plan(host_table *t, bool redundant)
{
    const elastic_job *job = t->job;
    uint64_t limit = job->max_processes ? job->max_processes : UINT64_MAX, members = 0;
    bool differs = false;

    if (job->trains && !job->has_real_ranks &&
        (job->ranks < limit || job->needs_one_host))
        limit = job->ranks;
    const uint64_t max_hosts = job->needs_one_host ? 1 : limit;

    set_priorities(t);
    EACH_HOST(h, t) members += h->processes > 0;
    const bool may_leave = (redundant && members > 1) || max_hosts == 1;
    uint64_t count = choose_members(t, max_hosts, may_leave);

    if (job->has_real_ranks) limit = count_real_ranks(t, limit);
    if (count > limit) count = choose_members(t, limit, may_leave);
    placement_compare_speeds(t);
    for (uint64_t k = 1; k <= (job->has_real_ranks ? job->min_ranks : 1); k++)
        for (host *next; count < limit && (next = next_free_slot(t, k)); count++)
            next->planned++;
    EACH_HOST(h, t) differs |= h->planned != h->processes;
    return differs;
}
