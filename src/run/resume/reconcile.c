/* reconcile.c — gives all disks of a job the newest state of the run that it resumes.
 *
 * Only the disks of ranks that hold weights are written during training, and a host may miss a job.
 * Ordinary jobs, and every launch of an elastic one, begin here.
 *
 *     all ranks    compare a hash of the manifests; usually that is all
 *     keepers      choose the newest checkpoint whose files the disks hold between them (choice.c)
 *                  set aside another branch, from which that checkpoint does not descend (branches.c)
 *                  copy it and OUT/best to where they are missing (distribution.c)
 *                  merge the metrics on disk 0, and share OUT/manifest.json (records.c)
 *
 * The manifest comes last, so a disk stays stale if the copying is interrupted. */

#include "run/resume/reconcile.h"

#include "base/allocation.h"
#include "base/mirror.h"
#include "base/scalar.h"
#include "base/system/directory.h"
#include "comm/collective/blocking.h"
#include "comm/collective/butterfly/merge.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"
#include "comm/monitor/watch.h"
#include "run/checkpoint/retention/retention.h"
#include "run/checkpoint/rewind/location.h"
#include "run/metrics/metrics.h"
#include "run/resume/branches.h"
#include "run/resume/comparison.h"
#include "run/resume/distribution.h"
#include "run/resume/first_start.h"
#include "run/resume/records.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STALL_SECONDS = 600 }; /* the default of --timeout, which is not resolved yet */

bool reconcile_is_needed(void)
{
    return supervision_find().launch || !getenv(TALLY_SYNC_RANK);
}

/* ---- on the keepers ---- */

typedef struct keeper {
    disks disks;
    resume_choice choice;
    file_transfer transfer;
    bool has_other_branch;
} keeper;

static tally_status find_saved(const char *folder, uint64_t *saved)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", folder));
    return tally_metrics_saved(path, saved);
}

/* The job repeats the steps after the chosen checkpoint.  Loading would take a later one that lacks
 * only private files, and refuses metrics that record a missing one. */
static tally_status set_aside_later(const resume_choice *c)
{
    const char *folder = c->request->folder;
    const chosen_checkpoint *chosen = &c->checkpoint;
    uint64_t saved = 0;

    choice_report_skipped(c);
    TALLY_TRY(tally_lock_check_launch(folder));
    TALLY_TRY(
        tally_checkpoint_set_aside_from(folder, chosen->id ? chosen->step + 1 : 0));
    TALLY_TRY(find_saved(folder, &saved));
    return saved > chosen->step ? tally_metrics_truncate(folder, chosen->step)
                                : TALLY_OK;
}

/* Drops the lines of steps that a job without this disk has repeated, as a resume on it would have. */
static tally_status drop_repeated_metrics(const resume_choice *c)
{
    const char *folder = c->request->folder;
    const uint64_t shared = lineage_shared_steps(c->lineage, c->own.last_job);
    uint64_t last = 0;

    TALLY_TRY(inventory_metrics_step(folder, &last));
    return last > shared ? tally_metrics_truncate(folder, shared) : TALLY_OK;
}

/* They are abandoned if the run has gone back without this disk, or has set its branch aside. */
static tally_status measure_metrics(const keeper *k, metrics_extent *extent)
{
    const resume_choice *c = &k->choice;
    uint64_t saved = 0;
    char name[32];

    if (!c->request->step) TALLY_TRY(drop_repeated_metrics(c));
    TALLY_TRY(find_saved(k->disks.path, &saved));
    TALLY_TRY(inventory_metrics_step(k->disks.path, &extent->last));
    snprintf(name, sizeof name, "abandoned-%012" PRIu64, saved);
    extent->saved = tally_min(saved, c->checkpoint.step);
    extent->last = tally_min(tally_max(extent->last, saved), c->checkpoint.step);
    extent->is_abandoned = k->has_other_branch ||
                           c->own.rewinds != c->source_state.rewinds ||
                           tally_exists_in(k->disks.path, name);
    return TALLY_OK;
}

static tally_status copy_checkpoint(keeper *k)
{
    const resume_choice *c = &k->choice;
    TALLY_SCOPED metrics_extent *extents = NULL;
    metrics_extent own = {0};

    TALLY_TRY(tally_agree(k->disks.keepers, measure_metrics(k, &own)));
    TALLY_TRY(tally_gather_to_root(k->disks.keepers, &own, sizeof own, &extents));
    const int source = extents ? records_find_source(extents, k->disks.count) : 0;

    TALLY_TRY(distribute_checkpoint(&c->search, c->checkpoint, DISTRIBUTE_FOR_LOADING,
                                    source, &k->transfer));
    return c->request->step ? TALLY_OK : records_merge_metrics(&k->disks, own, extents);
}

/* For a disk that has only now got the checkpoint.  A worker's would otherwise gain one with each job. */
static tally_status note_received(const resume_choice *c)
{
    const resume_request *q = c->request;
    const uint64_t step = c->checkpoint.step;
    char path[TALLY_PATH_MOST];

    if (q->step || inventory_find(&c->search.own, c->checkpoint.id, false))
        return TALLY_OK;
    if (!q->names_checkpoint && !q->is_original && !c->checkpoint.lacks_private)
        tally_checkpoint_prune(q->folder, step, c->source_state.keep);
    if (!c->search.own.is_stale) return TALLY_OK;
    TALLY_TRY(tally_checkpoint_path(path, q->folder, step, "/" TALLY_RECEIVED_NAME));
    return tally_file_replace(path, "", 0);
}

static tally_status update_disk(keeper *k)
{
    resume_choice *c = &k->choice;
    const resume_request *q = c->request;

    TALLY_TRY(choice_make(c));
    if (c->checkpoint.id && !q->step)
        TALLY_TRY(branches_set_aside(c, &k->has_other_branch));
    if (choice_expects_incomplete(c)) TALLY_TRY(set_aside_later(c));
    if (k->disks.count == 1) return TALLY_OK;
    if (c->checkpoint.id) {
        TALLY_TRY(copy_checkpoint(k));
        TALLY_TRY(note_received(c));
    }
    return q->step ? TALLY_OK : records_share_manifest(&k->disks, c->source);
}

/* ---- on all ranks ---- */

static tally_status update_disks(tally_comm *c, const resume_request *q)
{
    keeper k = {
        .choice = {q, {&k.disks}}
    };
    tally_folder *folder = NULL;
    tally_status status = tally_folder_take(&folder, c, q->folder);

    if (status && q->is_original && tally_error_agreed()) {
        tally_error_clear(); /* loading reports what is missing */
        return TALLY_OK;
    }
    if (status) return status;
    status = disks_open(&k.disks, folder);
    if (!status && k.disks.keepers && (k.disks.count > 1 || q->supervisor.launch))
        status = update_disk(&k);
    /* After a failure of this rank alone, the others are still copying. */
    if (!status || tally_error_agreed()) {
        status = tally_agree(c, status);
        disks_close(&k.disks);
    }
    tally_folder_close(folder);
    choice_close(&k.choice);
    return status;
}

/* Disks that agree may all lack the part of a lost host, which an elastic job must wait for. */
static tally_status needs_update(tally_comm *c, const resume_request *q,
                                 bool *is_needed)
{
    if (!q->supervisor.launch)
        return comparison_of_disks(c, q->folder, q->step, q->is_dry, is_needed);
    TALLY_TRY(first_start_find_any_part(c, q->folder, is_needed));
    return *is_needed || !q->supervisor.saved ? TALLY_OK : choice_refuse_empty(c, q);
}

static tally_status reconcile(tally_comm *c, const resume_request *q)
{
    const double limit = c->limit;
    bool is_needed;

    TALLY_TRY(needs_update(c, q, &is_needed));
    if (!is_needed) return TALLY_OK;
    TALLY_TRY(tally_watch_open(
        c, &(tally_watch_terms){STALL_SECONDS, .awaits_progress = true}));
    if (tally_watch_has_thread(c)) c->limit = 0;
    const tally_status status = update_disks(c, q);

    tally_watch_close(c);
    c->limit = limit;
    return status;
}

/* Only a rank whose disk has the run can tell that a path names one of its checkpoints. */
static tally_status find_run(tally_comm *c, const char *resume,
                             char run[TALLY_PATH_MOST], char name[TALLY_PATH_MOST])
{
    char paths[2][TALLY_PATH_MOST] = {{0}};
    tally_status looked = TALLY_OK;
    const bool knows =
        location_find_run(resume, paths[0], paths[1], &looked) && !looked;
    uint64_t root = knows ? (uint64_t)c->rank + 1 : 0;

    tally_error_clear();
    TALLY_TRY(tally_path(run, "%s", knows ? paths[0] : resume));
    TALLY_TRY(tally_all_reduce_once(c, &root, 1, TALLY_INT64, TALLY_LARGEST));
    *name = '\0';
    if (!root) return TALLY_OK;
    TALLY_TRY(comm_broadcast(c, (int)root - 1, paths, sizeof paths));
    TALLY_TRY(tally_path(name, "%s", paths[1]));
    return knows ? TALLY_OK : tally_path(run, "%s", paths[0]);
}

static tally_status has_checkpoint(tally_comm *c, const char *folder, uint64_t *count)
{
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t own;

    TALLY_TRY(tally_agree(c, tally_checkpoint_list(folder, &steps, &own)));
    *count = own;
    return tally_merge_max(c, count);
}

/* The run from which the job goes back to a checkpoint, or which it continues in a new folder. */
static tally_status reconcile_origin(tally_comm *c, resume_request q, const char *name)
{
    const char *number = strrchr(name, '-');

    q.names_checkpoint = *name;
    TALLY_TRY(reconcile(c, &q));
    q.step = number ? strtoull(number + 1, NULL, 10) : 0;
    return q.step ? reconcile(c, &q) : TALLY_OK;
}

tally_status reconcile_disks(tally_comm *c, const char *resume, const char *out,
                             bool is_dry)
{
    char run[TALLY_PATH_MOST], name[TALLY_PATH_MOST];
    uint64_t has_begun = 0;

    TALLY_TRY(find_run(c, resume, run, name));
    uint64_t stays = !out || strcmp(out, run) == 0 || tally_is_same_file(out, run);

    TALLY_TRY(tally_merge_max(c, &stays));
    const bool forks = !stays;
    const resume_request newest = {forks ? out : run, .is_dry = is_dry,
                                   .supervisor =
                                       is_dry ? (supervision){0} : supervision_find()};

    /* An elastic job that knows of a checkpoint has gone back already. */
    if (forks || !*name || newest.supervisor.saved) {
        TALLY_TRY(reconcile(c, &newest));
        if (!forks) return TALLY_OK;
        TALLY_TRY(has_checkpoint(c, out, &has_begun));
    }
    if (has_begun) return TALLY_OK;
    return reconcile_origin(
        c, (resume_request){run, .is_dry = is_dry, .is_original = forks}, name);
}
