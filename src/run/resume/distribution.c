/* distribution.c — copies a chosen checkpoint, OUT/best and the run's records to the disks that lack them.
 *
 *     keepers    set aside what stands in the place of the checkpoint or of OUT/best
 *                send each other the missing manifests and records, and then the missing files,
 *                as disk 0 schedules it; the disks that have a file take turns
 *
 * Nothing that the chosen checkpoint consists of is touched, so a kill at any moment leaves
 * it complete. */

#include "run/resume/distribution.h"

#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/tags.h"
#include "run/checkpoint/retention/retention.h"
#include "run/resume/records.h"

#include <string.h>

enum { MIN_WINDOW = 4, TOTAL_WINDOW = 128 };

/* Disk 0 sends a task to both of its disks, and at the end an empty one to all. */
typedef struct copy_task {
    int from, to;
    bool best;
    bool omits_model;
    char name[32]; /* of a file of the checkpoint or OUT/best; "": the records */
} copy_task;

typedef struct distribution {
    const disks *d;
    const inventory *all; /* only on disk 0 */
    chosen_checkpoint chosen;
    distribution_goal goal;
    int records_source;
    file_transfer *transfer;
} distribution;

/* ---- what to send ---- */

static bool keeps_records(const distribution *r, int disk)
{
    const int second = r->goal == DISTRIBUTE_WHOLE_FOLDER && r->d->of_first_host
                           ? r->d->of_first_host
                           : r->d->second[0];

    return disk == 0 || (r->goal != DISTRIBUTE_FOR_LOADING && disk == second);
}

static const char *folder_of(const distribution *r, bool best, char name[64])
{
    disks_checkpoint_folder(name, r->chosen.step);
    return best ? "best" : name;
}

static tally_status add_records(const distribution *r, const copy_task *t,
                                file_sender *sender)
{
    if (r->goal != DISTRIBUTE_FOR_LOADING)
        TALLY_TRY(file_sender_add(sender, ".", "metrics.jsonl", NULL));
    TALLY_TRY(file_sender_add_folder(sender, "probes", 0));
    TALLY_TRY(file_sender_add(sender, ".", "reference.safetensors", NULL));
    TALLY_TRY(file_sender_add(sender, ".", "python-labels.json", NULL));
    TALLY_TRY(file_sender_add(sender, ".", "python-omitted.json", NULL));
    if (!t->omits_model) TALLY_TRY(file_sender_add_folder(sender, "model", 0));
    if (r->goal != DISTRIBUTE_WHOLE_FOLDER) return TALLY_OK;
    TALLY_TRY(file_sender_add(sender, ".", "verdict.json", NULL));
    return file_sender_add(sender, ".", "shards.csv", NULL);
}

static tally_status take_task(const distribution *r, const copy_task *t)
{
    char name[64];
    const char *folder = folder_of(r, t->best, name);

    if (t->to == r->d->keepers->rank)
        return transfer_receive_from(r->transfer, t->from);
    file_sender *sender = transfer_send_to(r->transfer, t->to);

    if (strcmp(t->name, "manifest.json") == 0)
        TALLY_TRY(file_sender_add(sender, folder, "score.json", NULL));
    return t->name[0] ? file_sender_add(sender, folder, t->name, NULL)
                      : add_records(r, t, sender);
}

static tally_status assign(const distribution *r, int disk, const copy_task *t)
{
    return disk ? tally_send(r->d->keepers, disk, DISK_TASK_TAG, t, sizeof *t)
                : take_task(r, t);
}

static bool needs_file(const distribution *r, int disk, const tally_listed *file)
{
    if (r->goal == DISTRIBUTE_FOR_LOADING) return !file->readers;
    return r->goal == DISTRIBUTE_WHOLE_FOLDER ? keeps_records(r, disk)
                                              : disks_keeps(r->d, disk, file);
}

static tally_status schedule_file(const distribution *r, bool best, uint64_t i,
                                  const tally_listed *file)
{
    const uint64_t id = best ? r->chosen.best_id : r->chosen.id;
    copy_task t = {(int)i, .best = best};

    memcpy(t.name, file->name, sizeof t.name);
    for (; id && t.to < r->d->count; t.to++) {
        if (inventory_has(inventory_find(&r->all[t.to], id, best), i) ||
            (i != INVENTORY_MANIFEST && !needs_file(r, t.to, file)))
            continue;
        t.from = inventory_holder(r->all, r->d->count, id, best, i, t.from + 1);
        if (t.from < 0) break;
        TALLY_TRY(assign(r, t.from, &t));
        TALLY_TRY(assign(r, t.to, &t));
    }
    return TALLY_OK;
}

/* Disk 0 has the manifests by now. */
static tally_status schedule_files(const distribution *r)
{
    char folder[64], path[TALLY_PATH_MOST];

    for (int best = 0; best <= (r->chosen.best_id != 0); best++) {
        TALLY_SCOPED_MANIFEST m = {0};

        TALLY_TRY(tally_path(path, "%s/%s", r->d->path, folder_of(r, best, folder)));
        TALLY_TRY(tally_manifest_read(&m, path));
        for (size_t i = 0; i < m.count; i++)
            TALLY_TRY(schedule_file(r, best, i, &m.files[i]));
    }
    return TALLY_OK;
}

static tally_status schedule_manifests(const distribution *r)
{
    static const tally_listed manifest = {"manifest.json"};

    for (copy_task t = {r->records_source}; t.to < r->d->count; t.to++) {
        if (t.to == t.from || !keeps_records(r, t.to)) continue;
        t.omits_model =
            r->all[t.from].has_foreign_model || r->all[t.to].has_foreign_model;
        TALLY_TRY(assign(r, t.from, &t));
        TALLY_TRY(assign(r, t.to, &t));
    }
    TALLY_TRY(schedule_file(r, false, INVENTORY_MANIFEST, &manifest));
    return schedule_file(r, true, INVENTORY_MANIFEST, &manifest);
}

/* The barrier keeps these messages from the receives of an earlier transfer. */
static tally_status exchange(const distribution *r,
                             tally_status (*schedule)(const distribution *))
{
    const disks *d = r->d;
    const size_t window = tally_min(
        tally_max(TOTAL_WINDOW / (size_t)d->count, MIN_WINDOW), TRANSFER_MAX_WINDOW);
    copy_task t = {0};

    TALLY_TRY(comm_barrier(d->keepers));
    TALLY_TRY(transfer_open(r->transfer, (transfer_link){d->keepers, d->path,
                                                         .tag = DISK_RESTORE_TAG,
                                                         .window = window}));
    if (r->all) TALLY_TRY(schedule(r));
    for (int disk = 1; r->all && disk < d->count; disk++)
        TALLY_TRY(assign(r, disk, &t));
    while (!r->all) {
        TALLY_TRY(tally_receive(d->keepers, 0, DISK_TASK_TAG, &t, sizeof t));
        if (t.from == t.to) break;
        TALLY_TRY(take_task(r, &t));
    }
    return transfer_finish(r->transfer, false);
}

/* ---- all of it ---- */

/* older_best <- where this disk's OUT/best now is, if the chosen one is newer; otherwise it stays empty. */
static tally_status make_room(const disk_search *s, chosen_checkpoint chosen,
                              char older_best[TALLY_PATH_MOST])
{
    const char *out = s->disks->path;
    const held_folder *best = &s->own.folders[INVENTORY_BEST];
    char path[TALLY_PATH_MOST], aside[TALLY_PATH_MOST];

    TALLY_TRY(tally_lock_check_launch(out));
    TALLY_TRY(tally_checkpoint_path(path, out, chosen.step, ""));
    if (!inventory_find(&s->own, chosen.id, false) && tally_file_exists(path))
        tally_checkpoint_set_aside(out, chosen.step, path, aside);
    if (!chosen.best_id || !best->id || best->id == chosen.best_id) return TALLY_OK;
    TALLY_TRY(tally_path(path, "%s/best", out));
    if (tally_checkpoint_set_aside(out, best->step, path, aside) &&
        best->step < chosen.best_step)
        return tally_path(older_best, "%s", aside);
    return TALLY_OK;
}

tally_status distribute_checkpoint(const disk_search *s, chosen_checkpoint chosen,
                                   distribution_goal goal, int records_source,
                                   file_transfer *transfer)
{
    const distribution r = {s->disks, s->all, chosen, goal, records_source, transfer};
    char older_best[TALLY_PATH_MOST] = "";

    TALLY_TRY(make_room(s, chosen, older_best));
    TALLY_TRY(exchange(&r, schedule_manifests));
    TALLY_TRY(exchange(&r, schedule_files));
    if (*older_best) tally_checkpoint_remove(r.d->path, older_best, chosen.step);
    return TALLY_OK;
}

/* A worker's disk gets the manifest too, so that it counts as one of this job. */
tally_status distribute_newest(const disks *d, uint64_t max_step,
                               distribution_goal goal, file_transfer *transfer,
                               chosen_checkpoint *chosen)
{
    __attribute__((cleanup(search_close))) disk_search search = {d};

    *chosen = (chosen_checkpoint){0};
    if (max_step)
        TALLY_TRY(search_find(
            &search, (search_terms){0, max_step, .may_lack_private = true}, chosen));
    if (chosen->id)
        TALLY_TRY(distribute_checkpoint(&search, *chosen, goal, 0, transfer));
    return records_share_manifest(d, 0);
}
