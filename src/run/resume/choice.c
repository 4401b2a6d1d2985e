/* choice.c — which state of a run the disks of a job continue, or why they cannot.
 *
 * It is the newest checkpoint whose files the disks hold between them, except perhaps those of single
 * ranks.  An elastic job first looks for one that has those too, and insists on that while a host may
 * return with them.
 *
 * A disk is stale if it has missed the job that wrote the newest checkpoint.  Its own checkpoints are
 * never chosen, not even if the newest one is incomplete. */

#include "run/resume/choice.h"

#include "base/allocation.h"
#include "base/system/directory.h"
#include "comm/collective/blocking.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/records/text.h"
#include "comm/comm.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/rewind.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

static uint64_t max_step_of(const resume_request *q)
{
    return q->step ? q->step : UINT64_MAX;
}

/* ---- what the disks hold ---- */

static tally_status read_disk(const resume_request *q, inventory *own,
                              disk_state *state)
{
    json_auto_t *description = NULL;

    TALLY_TRY(inventory_take(own, q->folder, max_step_of(q)));
    TALLY_TRY(tally_description_find(&description, q->folder));
    TALLY_TRY(tally_directory_has(q->folder, "manifest.json", &state->has_manifest));
    state->jobs = (description != NULL) +
                  json_array_size(json_object_get(description, TALLY_RESUMES_KEY));
    state->rewinds = rewind_count(json_object_get(description, REWIND_KEY));
    state->last_job = lineage_start(description);
    state->keep = tally_description_count(description, "keep");
    state->newest_step = own->newest_step;
    state->unreadable_step = own->unreadable_step;
    for (int k = INVENTORY_BEST + 1; k < INVENTORY_FOLDERS; k++) {
        const held_folder *f = &own->folders[k];

        state->ids[k] = f->id;
        if (!state->newest.id)
            state->newest = (checkpoint_origin){f->id, f->job, f->step};
    }
    return TALLY_OK;
}

static bool has_newer_checkpoint(const disk_state *a, const disk_state *b)
{
    if (!a->newest.id || !b->newest.id) return a->newest.id;
    return a->newest.step != b->newest.step ? a->newest.step > b->newest.step
                                            : a->jobs > b->jobs;
}

static disks_summary summarize(const disk_state *states, int count)
{
    disks_summary summary = {states[0], states[0]};

    for (int disk = 1; disk < count; disk++) {
        const disk_state *state = &states[disk];

        summary.differ |= state->newest.id != states[0].newest.id;
        if (has_newer_checkpoint(state, &summary.newest)) summary.newest = *state;
        if (state->newest_step <= summary.furthest.newest_step) continue;
        summary.furthest = *state;
        summary.furthest_disk = disk;
    }
    return summary;
}

static tally_status read_disks(resume_choice *c)
{
    tally_comm *keepers = c->search.disks->keepers;
    const disk_state *newest = &c->summary.newest;
    inventory *own = &c->search.own;

    c->own = (disk_state){0};
    TALLY_TRY(tally_agree(keepers, read_disk(c->request, own, &c->own)));
    TALLY_TRY(tally_gather_to_root(keepers, &c->own, sizeof c->own, &c->states));
    if (c->states) c->summary = summarize(c->states, keepers->size);
    TALLY_TRY(comm_broadcast(keepers, 0, &c->summary, sizeof c->summary));
    own->is_stale = newest->newest.id && c->own.jobs < newest->jobs &&
                    !inventory_find(own, newest->newest.id, false);
    return search_gather(&c->search);
}

/* ---- the choice ---- */

/* The supervisor's history is outdated if an ordinary job has continued the run since. */
bool choice_expects_incomplete(const resume_choice *c)
{
    const supervision *s = &c->request->supervisor;
    const checkpoint_origin newest = c->summary.newest.newest;

    return s->has_trained ||
           (s->saved && (newest.step == s->saved || lineage_is_elastic(newest.job)));
}

static tally_status find_checkpoint(resume_choice *c)
{
    const resume_request *q = c->request;
    const supervision *s = &q->supervisor;
    search_terms whole = {.max_step = UINT64_MAX};

    if (!choice_expects_incomplete(c))
        whole.min_step = c->summary.newest.newest.step;
    else if (!s->awaits_host)
        whole.min_step = s->saved;
    if (s->awaits_host || choice_expects_incomplete(c))
        TALLY_TRY(search_find(&c->search, whole, &c->checkpoint));
    if (c->checkpoint.id || s->awaits_host) return TALLY_OK;
    return search_find(
        &c->search, (search_terms){q->step, max_step_of(q), .may_lack_private = true},
        &c->checkpoint);
}

/* A run that has gone back may have taken an earlier count of jobs with it. */
static bool is_later(const disk_state *a, const disk_state *b)
{
    if (a->rewinds != b->rewinds) return a->rewinds > b->rewinds;
    return a->jobs != b->jobs ? a->jobs > b->jobs : a->has_manifest && !b->has_manifest;
}

/* The disk of the chosen checkpoint that was resumed last.  Only disk 0 can tell. */
static int find_source(const resume_choice *c)
{
    const uint64_t id = c->checkpoint.id;
    int source = -1;

    for (int disk = 0; disk < c->search.disks->count; disk++)
        if ((!id || inventory_find(&c->search.all[disk], id, false)) &&
            (source < 0 || is_later(&c->states[disk], &c->states[source])))
            source = disk;
    return source;
}

static tally_status print_lineage(const char *folder, char **text)
{
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, folder));
    json_auto_t *lineage = json_pack(
        "{s:O*, s:O*}", LINEAGE_JOB_KEY, json_object_get(description, LINEAGE_JOB_KEY),
        TALLY_RESUMES_KEY, json_object_get(description, TALLY_RESUMES_KEY));

    *text = json_dumps(lineage, JSON_COMPACT);
    return *text ? TALLY_OK
                 : TALLY_FAIL(MEMORY, "no memory for the manifest of %s", folder);
}

/* Tells all disks the source, and what they need to compare themselves with it. */
static tally_status share_source(resume_choice *c)
{
    tally_comm *keepers = c->search.disks->keepers;
    TALLY_SCOPED char *text = NULL;
    TALLY_SCOPED_STRBUF shared = {0};

    if (c->states) c->source = find_source(c);
    TALLY_TRY(comm_broadcast(keepers, 0, &c->source, sizeof c->source));
    c->source_state = c->own;
    TALLY_TRY(
        comm_broadcast(keepers, c->source, &c->source_state, sizeof c->source_state));
    TALLY_TRY(tally_agree(keepers, keepers->rank == c->source
                                       ? print_lineage(c->request->folder, &text)
                                       : TALLY_OK));
    TALLY_TRY(comm_broadcast_text(keepers, c->source, tally_passage_of(text), &shared));
    c->lineage = json_loads(shared.at, 0, NULL);
    return tally_agree(keepers, c->lineage
                                    ? TALLY_OK
                                    : TALLY_FAIL(MEMORY, "no memory for a manifest"));
}

/* ---- refusals ---- */

static tally_status fail_incomplete(const char *folder, uint64_t step,
                                    const char *cause)
{
    return TALLY_FAIL(FILE,
                      "%s has a checkpoint of step %" PRIu64
                      ", but these hosts cannot read all its files (%s): add the hosts "
                      "that wrote it, or move it away to resume from an earlier one",
                      folder, step, cause);
}

/* missing: the number of a file in the manifest of this disk's checkpoint. */
static tally_status name_missing_file(const char *folder, uint64_t step,
                                      uint64_t missing)
{
    TALLY_SCOPED_MANIFEST m = {0};
    char path[TALLY_PATH_MOST], cause[64];

    TALLY_TRY(tally_checkpoint_path(path, folder, step, ""));
    const bool is_listed = !tally_manifest_read(&m, path) && missing < m.count;

    snprintf(cause, sizeof cause, "%s is missing or damaged",
             is_listed ? m.files[missing].name : "manifest.json");
    return fail_incomplete(folder, step, cause);
}

tally_status choice_refuse_empty(tally_comm *c, const resume_request *request)
{
    supervision_report(&request->supervisor, "incomplete", 0);
    return tally_agree(c, TALLY_FAIL(FILE,
                                     "%s has had a checkpoint of step %" PRIu64
                                     ", but these hosts hold none",
                                     request->folder, request->supervisor.saved));
}

static tally_status refuse(const resume_choice *c, uint64_t missing)
{
    const resume_request *q = c->request;
    tally_comm *keepers = c->search.disks->keepers;
    const uint64_t step = c->summary.furthest.newest_step;

    if (!step) return choice_refuse_empty(keepers, q);
    supervision_report(&q->supervisor, "incomplete", 0);
    return tally_agree(keepers, keepers->rank == c->summary.furthest_disk
                                    ? name_missing_file(q->folder, step, missing)
                                    : TALLY_OK);
}

/* If all disks of an ordinary job have the newest checkpoint's manifest, loading it reports what is damaged.
 * An elastic job starts again if it loses a host before its own first checkpoint has copies. */
static bool lacks_checkpoint(const resume_choice *c)
{
    const supervision *s = &c->request->supervisor;

    if (c->checkpoint.id) return false;
    if (choice_expects_incomplete(c)) return s->saved > 0;
    return s->launch ? s->saved || c->summary.furthest.newest_step : c->summary.differ;
}

/* What gave an I/O error may be intact, so only a copy on another disk can replace it. */
static tally_status check_readable(const resume_choice *c)
{
    tally_comm *keepers = c->search.disks->keepers;
    const uint64_t step = c->own.unreadable_step;

    return tally_agree(keepers,
                       step > c->checkpoint.step
                           ? fail_incomplete(c->request->folder, step, "an I/O error")
                           : TALLY_OK);
}

/* The first file that the newest checkpoint lacks, on disk 0 before the search. */
static uint64_t find_missing(const resume_choice *c)
{
    const inventory *all = c->search.all;
    const int furthest = c->summary.furthest_disk;

    return inventory_find_missing(all, c->search.disks->count,
                                  &all[furthest].folders[INVENTORY_BEST + 1], false,
                                  !c->request->supervisor.awaits_host);
}

tally_status choice_make(resume_choice *c)
{
    tally_comm *keepers = c->search.disks->keepers;

    choice_close(c);
    c->checkpoint = (chosen_checkpoint){0};
    TALLY_TRY(read_disks(c));
    uint64_t missing = c->search.all ? find_missing(c) : 0;

    TALLY_TRY(find_checkpoint(c));
    if (c->request->step) c->checkpoint.best_id = 0;
    TALLY_TRY(share_source(c));
    if (c->request->names_checkpoint) return TALLY_OK;
    TALLY_TRY(check_readable(c));
    if (!lacks_checkpoint(c)) return TALLY_OK;
    TALLY_TRY(comm_broadcast(keepers, 0, &missing, sizeof missing));
    return refuse(c, missing);
}

void choice_report_skipped(const resume_choice *c)
{
    const disk_state *furthest = &c->summary.furthest;

    if (c->search.disks->keepers->rank == 0 &&
        furthest->newest_step > c->checkpoint.step &&
        !supervision_has_launched(furthest->newest.job))
        fprintf(stderr,
                "tally: warning: skipped newer checkpoints: these hosts lack files of "
                "step %" PRIu64 "\n",
                furthest->newest_step);
}

void choice_close(resume_choice *c)
{
    search_close(&c->search);
    free(c->states);
    json_decref(c->lineage);
    c->states = NULL;
    c->lineage = NULL;
}
