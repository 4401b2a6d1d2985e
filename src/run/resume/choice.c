/* choice.c — which state of a run the disks of a job continue, or why they cannot.
 *
 * It is the newest checkpoint whose files the disks hold between them, except perhaps those of single
 * ranks.  An elastic job first looks for one that has those too, and insists on that while a host may
 * return with them.
 *
 * A disk is stale if it has missed the job that wrote the newest checkpoint.  Its own checkpoints are
 * never chosen, not even if the newest one is incomplete. */

#include "run/resume/choice.h"

#include "base/scalar.h"
#include "base/system/directory.h"
#include "comm/collective/blocking.h"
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
    for (int k = INVENTORY_BEST + 1; k < INVENTORY_FOLDERS && !state->newest.id; k++) {
        const held_folder *f = &own->folders[k];

        state->newest = (checkpoint_origin){f->id, f->job, f->step};
    }
    return TALLY_OK;
}

/* The disk with the newest checkpoint, complete or not. */
static const disk_state *find_newest(const resume_choice *c)
{
    const disk_state *newest = c->states;

    for (int disk = 1; disk < c->search.disks->count; disk++) {
        const disk_state *s = &c->states[disk];

        if (s->newest.id &&
            (!newest->newest.id || s->newest.step > newest->newest.step ||
             (s->newest.step == newest->newest.step && s->jobs > newest->jobs)))
            newest = s;
    }
    return newest;
}

static tally_status read_disks(resume_choice *c)
{
    tally_comm *keepers = c->search.disks->keepers;
    inventory *own = &c->search.own;
    disk_state state = {0};

    TALLY_TRY(tally_agree(keepers, read_disk(c->request, own, &state)));
    TALLY_TRY(tally_gather_new(keepers, &state, sizeof state, &c->states));
    const disk_state *newest = find_newest(c);

    own->is_stale = newest->newest.id && state.jobs < newest->jobs &&
                    !inventory_find(own, newest->newest.id, false);
    return search_gather(&c->search);
}

/* ---- the choice ---- */

/* The supervisor's history is outdated if an ordinary job has continued the run since. */
bool choice_expects_incomplete(const resume_choice *c)
{
    const supervision *s = &c->request->supervisor;
    const checkpoint_origin newest = find_newest(c)->newest;

    return s->has_trained ||
           (s->saved && (newest.step == s->saved || lineage_is_elastic(newest.job)));
}

static tally_status find_checkpoint(resume_choice *c)
{
    const resume_request *q = c->request;
    const supervision *s = &q->supervisor;
    search_terms whole = {.max_step = UINT64_MAX};

    if (!choice_expects_incomplete(c))
        whole.min_step = find_newest(c)->newest.step;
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

/* ---- refusals ---- */

/* The first disk with the highest step, whatever the state of that checkpoint. */
static int find_furthest(const resume_choice *c)
{
    int furthest = 0;

    for (int disk = 1; disk < c->search.disks->count; disk++)
        if (c->states[disk].newest_step > c->states[furthest].newest_step)
            furthest = disk;
    return furthest;
}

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
    const int furthest = find_furthest(c);
    const uint64_t step = c->states[furthest].newest_step;

    if (!step) return choice_refuse_empty(keepers, q);
    supervision_report(&q->supervisor, "incomplete", 0);
    return tally_agree(keepers, keepers->rank == furthest
                                    ? name_missing_file(q->folder, step, missing)
                                    : TALLY_OK);
}

/* If all disks of an ordinary job have the newest checkpoint's manifest, loading it reports what is damaged.
 * An elastic job starts again if it loses a host before its own first checkpoint has copies. */
static bool lacks_checkpoint(const resume_choice *c)
{
    const supervision *s = &c->request->supervisor;
    bool differs = false;

    if (c->checkpoint.id) return false;
    if (choice_expects_incomplete(c)) return s->saved > 0;
    if (s->launch) return s->saved || c->states[find_furthest(c)].newest_step > 0;
    for (int disk = 1; disk < c->search.disks->count; disk++)
        differs |= c->states[disk].newest.id != c->states[0].newest.id;
    return differs;
}

/* What gave an I/O error may be intact, so only a copy on another disk can replace it. */
static tally_status check_readable(const resume_choice *c)
{
    tally_comm *keepers = c->search.disks->keepers;
    const uint64_t step = c->states[keepers->rank].unreadable_step;

    return tally_agree(keepers,
                       step > c->checkpoint.step
                           ? fail_incomplete(c->request->folder, step, "an I/O error")
                           : TALLY_OK);
}

/* The first file that the newest checkpoint lacks, on disk 0 before the search. */
static uint64_t find_missing(const resume_choice *c)
{
    const inventory *all = c->search.all;
    const int furthest = find_furthest(c);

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
    if (c->search.all) c->source = find_source(c);
    TALLY_TRY(comm_broadcast(keepers, 0, &c->source, sizeof c->source));
    if (c->request->names_checkpoint) return TALLY_OK;
    TALLY_TRY(check_readable(c));
    if (!lacks_checkpoint(c)) return TALLY_OK;
    TALLY_TRY(comm_broadcast(keepers, 0, &missing, sizeof missing));
    return refuse(c, missing);
}

void choice_report_skipped(const resume_choice *c)
{
    const disk_state *furthest = &c->states[find_furthest(c)];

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
    c->states = NULL;
}
