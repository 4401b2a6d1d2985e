/* reconcile.c — gives all disks of a job the newest state of the run that it resumes.
 *
 * Only the disks of ranks that hold weights are written during training, and a host may miss a job.
 *
 *     all ranks    compare a hash of the manifests; usually that is all
 *     disk 0       chooses the newest checkpoint whose files the disks hold between them
 *     keepers      set aside another branch, from which that checkpoint does not descend
 *                  copy it, OUT/best and the metrics to where they are missing (elastic/restore.c)
 *                  take OUT/manifest.json from the disk of that checkpoint that was resumed last
 *
 * A disk is stale if it has missed the job that wrote the newest checkpoint.  Its own checkpoints are
 * never chosen, not even if the newest one is incomplete.  The manifest comes last, so a disk stays
 * stale if the copying is interrupted. */

#include "run/resume/reconcile.h"

#include "base/allocation.h"
#include "base/mirror.h"
#include "base/scalar.h"
#include "base/strbuf.h"
#include "base/system/directory.h"
#include "comm/collective/blocking.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/monitor/watch.h"
#include "comm/tags.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/checkpoint/rewind/location.h"
#include "run/checkpoint/rewind/rewind.h"
#include "run/elastic/restore.h"
#include "run/elastic/supervision.h"
#include "run/metrics/metrics.h"
#include "run/resume/branches.h"
#include "run/resume/comparison.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { STALL_SECONDS = 600 }; /* the default of --timeout, which is not resolved yet */

typedef struct request {
    tally_comm *comm;
    const char *folder;
    uint64_t step; /* only this checkpoint is copied; 0: the newest state */
    bool is_dry;
    bool names_checkpoint; /* the command does not need the newest one */
    bool is_original;      /* of a new folder: it may be in use, or read-only */
} request;

bool reconcile_is_needed(void)
{
    return !supervision_find().launch && !getenv(TALLY_SYNC_RANK);
}

/* ---- the choice, on disk 0 ---- */

typedef struct disk_state {
    uint64_t jobs; /* that its description has seen; 0: it has none */
    uint64_t rewinds, manifest_hash, keep;
    bool has_foreign_best, has_foreign_model;
} disk_state;

typedef struct plan {
    restore_choice checkpoint;
    uint64_t newest_step, newest_id; /* complete or not */
    uint64_t newest_jobs;            /* of the disk that has that checkpoint */
    int source;                      /* of the manifest */
    bool has_foreign_model, is_refused;
} plan;

static bool is_stale(const plan *p, const inventory *v, const disk_state *state)
{
    return state->jobs < p->newest_jobs && !inventory_find(v, p->newest_id, false);
}

static void find_newest(plan *p, const inventory *all, const disk_state *states,
                        int count)
{
    for (int disk = 0; disk < count; disk++)
        for (int k = INVENTORY_BEST + 1; k < INVENTORY_FOLDERS; k++) {
            const held_folder *f = &all[disk].folders[k];

            if (!f->id || f->step < p->newest_step ||
                (f->step == p->newest_step && states[disk].jobs <= p->newest_jobs))
                continue;
            p->newest_step = f->step;
            p->newest_id = f->id;
            p->newest_jobs = states[disk].jobs;
        }
}

/* A run that has gone back may have taken an earlier count of jobs with it. */
static bool is_later(const disk_state *a, const disk_state *b)
{
    if (a->rewinds != b->rewinds) return a->rewinds > b->rewinds;
    return a->jobs != b->jobs ? a->jobs > b->jobs
                              : a->manifest_hash && !b->manifest_hash;
}

static int find_source(uint64_t id, const inventory *all, const disk_state *states,
                       int count)
{
    int source = -1;

    for (int disk = 0; disk < count; disk++)
        if ((!id || inventory_find(&all[disk], id, false)) &&
            (source < 0 || is_later(&states[disk], &states[source])))
            source = disk;
    return source;
}

/* If all disks have the newest checkpoint's manifest, loading it reports what is damaged. */
static tally_status make_plan(plan *p, const request *q, const inventory *all,
                              const disk_state *states, int count)
{
    TALLY_SCOPED inventory *current = tally_allocate((size_t)count, sizeof *current);
    bool is_everywhere = true, keeps_best = !q->step;
    uint64_t unreadable_step = 0;
    int n = 0;

    if (!current) return TALLY_FAIL(MEMORY, "no memory for %d disks", count);
    find_newest(p, all, states, count);
    for (int disk = 0; disk < count; disk++) {
        if (!is_stale(p, &all[disk], &states[disk])) current[n++] = all[disk];
        is_everywhere &=
            !p->newest_id || inventory_find(&all[disk], p->newest_id, false);
        keeps_best &= !states[disk].has_foreign_best;
        p->has_foreign_model |= states[disk].has_foreign_model;
        unreadable_step = tally_max(unreadable_step, all[disk].unreadable_step);
    }
    const held_folder *found = inventory_choose(current, n, false, UINT64_MAX, true);

    if (found && (!q->step || found->step == q->step)) {
        const held_folder *best =
            keeps_best ? inventory_choose(current, n, true, found->step, true) : NULL;

        p->checkpoint = (restore_choice){found->id, found->step, best ? best->id : 0};
    }
    p->source = find_source(p->checkpoint.id, all, states, count);
    p->is_refused = !q->names_checkpoint && (unreadable_step > p->checkpoint.step ||
                                             (!found && !is_everywhere));
    p->newest_step = tally_max(p->newest_step, unreadable_step);
    return TALLY_OK;
}

/* ---- copying, on the keepers ---- */

typedef struct keeper {
    const request *request;
    disks disks;
    file_transfer transfer;
    inventory own;
    inventory *all;     /* owned; only on disk 0 */
    disk_state *states; /* owned: of each disk */
    plan plan;
} keeper;

static tally_status read_disk(keeper *k, disk_state *state)
{
    const request *q = k->request;
    json_auto_t *description = NULL;
    tally_status status = TALLY_OK;

    TALLY_TRY(inventory_take(&k->own, q->folder, q->step ? q->step : UINT64_MAX));
    TALLY_TRY(tally_description_find(&description, q->folder));
    state->jobs = (description != NULL) +
                  json_array_size(json_object_get(description, TALLY_RESUMES_KEY));
    state->rewinds = rewind_count(json_object_get(description, REWIND_KEY));
    state->keep = tally_description_count(description, "keep");
    state->manifest_hash = comparison_hash_manifest(q->folder, 0);
    state->has_foreign_best = location_has_foreign_best(q->folder, &status);
    state->has_foreign_model = location_has_foreign_model(q->folder, &status);
    return status;
}

static tally_status agree_on_plan(keeper *k)
{
    tally_comm *c = k->disks.keepers;
    disk_state own = {0};

    free(k->all);
    free(k->states);
    k->all = NULL;
    k->states = NULL;
    TALLY_TRY(tally_agree(c, read_disk(k, &own)));
    TALLY_TRY(tally_gather_new(c, &own, sizeof own, &k->states));
    TALLY_TRY(tally_gather_to_root(c, &k->own, sizeof k->own, &k->all));
    TALLY_TRY(tally_agree(
        c, k->all ? make_plan(&k->plan, k->request, k->all, k->states, c->size)
                  : TALLY_OK));
    TALLY_TRY(comm_broadcast(c, 0, &k->plan, sizeof k->plan));
    if (!k->plan.is_refused) return TALLY_OK;
    return tally_agree(
        c, TALLY_FAIL(FILE,
                      "%s has a checkpoint of step %" PRIu64
                      ", but these hosts cannot read all its files: add the hosts that "
                      "wrote it, or move it away to resume from an earlier one",
                      k->request->folder, k->plan.newest_step));
}

/* Clears the places that the chosen checkpoint and OUT/best are copied to. */
static tally_status make_room(const keeper *k)
{
    const restore_choice *chosen = &k->plan.checkpoint;
    const char *folder = k->request->folder;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/best", folder));
    if (chosen->best_id && !inventory_find(&k->own, chosen->best_id, true))
        tally_directory_remove(path);
    TALLY_TRY(tally_checkpoint_path(path, folder, chosen->step, ""));
    if (inventory_find(&k->own, chosen->id, false)) return TALLY_OK;
    if (tally_file_exists(path)) tally_checkpoint_set_aside(folder, chosen->step, path);
    return TALLY_OK;
}

/* Of the received metrics: the first step, and the last one before `saved`. */
typedef struct metric_steps {
    uint64_t saved, first, before;
} metric_steps;

static tally_status find_steps(void *context, uint64_t step, tally_reading line)
{
    metric_steps *s = context;

    (void)line;
    s->first = tally_min(s->first, step);
    if (step < s->saved) s->before = tally_max(s->before, step);
    return TALLY_OK;
}

static const char step_key[] = "{\"step\":";

static bool has_step(const char *line)
{
    return strncmp(line, step_key, sizeof step_key - 1) == 0;
}

/* Up to the end of the last line of an earlier step.  Other programs may have added lines. */
static size_t bytes_before(const char *metrics, uint64_t step)
{
    size_t n = 0;

    for (const char *line = metrics, *end; (end = strchr(line, '\n')); line = end + 1) {
        if (!has_step(line)) continue;
        if (strtoull(line + sizeof step_key - 1, NULL, 10) >= step) break;
        n = (size_t)(end + 1 - metrics);
    }
    return n;
}

/* Adds the lines up to step `last` that the other text lacks.  A name may occur twice in the step of a
 * resume, so whole lines are compared. */
static void add_missing_lines(tally_strbuf *all, const char *line, const char *other,
                              uint64_t last)
{
    const size_t n = bytes_before(other, last + 1);

    for (const char *stop = line + bytes_before(line, last + 1), *end; line < stop;
         line = end) {
        end = strchr(line, '\n') + 1;
        if (has_step(line) && !memmem(other, n, line, (size_t)(end - line)))
            tally_strbuf_add(all, line, (size_t)(end - line));
    }
}

/* The run has gone back without this disk, or has set aside its branch, which ends at that step. */
static bool is_abandoned(const keeper *k, uint64_t step)
{
    char name[32];

    snprintf(name, sizeof name, "abandoned-%012" PRIu64, step);
    return k->states[k->disks.keepers->rank].rewinds !=
               k->states[k->plan.source].rewinds ||
           tally_exists_in(k->request->folder, name);
}

/* A job without this disk began its metrics anew, or continued an older copy.  The disk's own lines
 * fill that gap up to their last checkpoint, `saved`.  A file with a power cut's zeros keeps its gap. */
static tally_status merge_metrics(const keeper *k, const char *path, const char *own,
                                  uint64_t saved)
{
    metric_steps s = {saved, .first = UINT64_MAX};
    TALLY_SCOPED char *received = NULL;
    TALLY_SCOPED_STRBUF all = {0};
    size_t n;

    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &received, &n));
    if (strcmp(received, own) == 0) return TALLY_OK;
    TALLY_TRY(tally_metrics_visit_run(k->request->folder, "", find_steps, &s));
    const size_t cut = bytes_before(received, saved);

    tally_strbuf_add(&all, own, bytes_before(own, s.first));
    tally_strbuf_add(&all, received, cut);
    if (s.first < saved && strlen(received) == n && !is_abandoned(k, saved))
        add_missing_lines(&all, own + bytes_before(own, s.before),
                          received + bytes_before(received, s.before), saved);
    tally_strbuf_add(&all, received + cut, n - cut);
    TALLY_TRY(tally_strbuf_status(&all));
    return all.n > n ? tally_file_replace(path, all.at, all.n) : TALLY_OK;
}

static tally_status copy_checkpoint(keeper *k)
{
    const request *q = k->request;
    const plan *p = &k->plan;
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *metrics = NULL;
    uint64_t saved = 0;
    size_t n;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", q->folder));
    if (k->all && k->own.metrics_step) {
        TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &metrics, &n));
        TALLY_TRY(tally_metrics_saved(path, &saved));
    }
    TALLY_TRY(make_room(k));
    TALLY_TRY(restore_chosen(&k->disks, &k->transfer, k->all, p->checkpoint,
                             !p->has_foreign_model));
    if (metrics) TALLY_TRY(merge_metrics(k, path, metrics, saved));
    if (q->step || !is_stale(p, &k->own, &k->states[k->disks.keepers->rank]))
        return TALLY_OK;
    /* A worker's disk would otherwise gain a checkpoint with each job. */
    if (!q->names_checkpoint && !q->is_original)
        tally_checkpoint_prune(q->folder, UINT64_MAX, k->states[p->source].keep);
    TALLY_TRY(tally_checkpoint_path(path, q->folder, p->checkpoint.step,
                                    "/" TALLY_RECEIVED_NAME));
    return tally_file_replace(path, "", 0);
}

/* Without a manifest, the newest checkpoint describes the run. */
static tally_status copy_manifest(keeper *k)
{
    tally_comm *c = k->disks.keepers;
    const int source = k->plan.source;
    const uint64_t hash = k->states[source].manifest_hash;
    const bool receives = k->states[c->rank].manifest_hash != hash;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/manifest.json", k->request->folder));
    if (receives && !hash) remove(path);
    TALLY_TRY(comm_barrier(c));
    TALLY_TRY(transfer_open(
        &k->transfer,
        (transfer_link){c, k->request->folder, .tag = DISK_RESTORE_TAG, .window = 2}));
    for (int disk = 0; c->rank == source && disk < c->size; disk++)
        if (k->states[disk].manifest_hash != hash)
            TALLY_TRY(file_sender_add(transfer_send_to(&k->transfer, disk), ".",
                                      "manifest.json", NULL));
    if (receives) TALLY_TRY(transfer_receive_from(&k->transfer, source));
    return transfer_finish(&k->transfer, false);
}

static tally_status update_disk(keeper *k)
{
    const request *q = k->request;
    bool has_changed = false;

    TALLY_TRY(agree_on_plan(k));
    if (k->plan.checkpoint.id && !q->step)
        TALLY_TRY(branches_set_aside(k->disks.keepers, q->folder, &k->own,
                                     k->plan.source, k->plan.checkpoint.id,
                                     &has_changed));
    if (has_changed) TALLY_TRY(agree_on_plan(k));
    if (k->plan.checkpoint.id) TALLY_TRY(copy_checkpoint(k));
    return q->step ? TALLY_OK : copy_manifest(k);
}

/* ---- all ranks ---- */

static tally_status update_disks(const request *q)
{
    keeper k = {q};
    tally_folder *folder = NULL;
    tally_status status = tally_folder_take(&folder, q->comm, q->folder);

    if (status && q->is_original && tally_error_agreed()) {
        tally_error_clear(); /* loading reports what is missing */
        return TALLY_OK;
    }
    if (status) return status;
    status = disks_open(&k.disks, folder);
    if (!status && k.disks.keepers && k.disks.count > 1) status = update_disk(&k);
    /* After a failure of this rank alone, the others are still copying. */
    if (!status || tally_error_agreed()) {
        status = tally_agree(q->comm, status);
        disks_close(&k.disks);
    }
    tally_folder_close(folder);
    free(k.all);
    free(k.states);
    return status;
}

static tally_status reconcile(const request *q)
{
    tally_comm *c = q->comm;
    const double limit = c->limit;
    bool differ;

    TALLY_TRY(comparison_of_disks(c, q->folder, q->step, q->is_dry, &differ));
    if (!differ) return TALLY_OK;
    TALLY_TRY(tally_watch_open(
        c, &(tally_watch_terms){STALL_SECONDS, .awaits_progress = true}));
    if (tally_watch_has_thread(c)) c->limit = 0;
    const tally_status status = update_disks(q);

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

tally_status reconcile_disks(tally_comm *c, const char *resume, const char *out,
                             bool is_dry)
{
    char run[TALLY_PATH_MOST], name[TALLY_PATH_MOST];

    TALLY_TRY(find_run(c, resume, run, name));
    const char *number = strrchr(name, '-');
    const uint64_t step = number ? strtoull(number + 1, NULL, 10) : 0;
    const bool forks = out && strcmp(out, run) != 0;

    TALLY_TRY(reconcile(&(request){c, run, 0, is_dry, *name, forks}));
    if (step) TALLY_TRY(reconcile(&(request){c, run, step, is_dry, true, forks}));
    return forks ? reconcile(&(request){c, out, 0, is_dry}) : TALLY_OK;
}
