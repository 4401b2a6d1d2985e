/* restore.c — gives every disk of a job its parts of the newest complete checkpoint.
 *
 *     keepers    list what they hold
 *     disk 0     gathers the lists, and chooses a checkpoint and OUT/best          broadcast
 *     keepers    set aside what is newer or of the same step but different
 *                send each other the missing manifests and metrics, and then the missing files,
 *                as disk 0 schedules it; the disks that have a file take turns
 *     all        wait for that
 *     keepers    prune
 *
 * Nothing that the chosen checkpoint consists of is removed, so a kill at any moment leaves
 * it complete. */

#include "run/elastic/restore.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/blocking.h"
#include "comm/collective/records/fold.h"
#include "comm/collective/reduce.h"
#include "comm/tags.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/description.h"
#include "run/metrics/metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MIN_WINDOW = 4, TOTAL_WINDOW = 128 };

static const char incomplete[] = ".incomplete";

/* What disk 0 finds in the inventories. */
typedef struct choice {
    uint64_t id, step, best_id; /* an id of 0: there is none */
    uint64_t unlisted_step;     /* the highest of any disk */
    int unreadable_disk;        /* -1: none */
    bool has_unreadable_best;
} choice;

/* Disk 0 sends a task to both of its disks, and at the end an empty one to all. */
typedef struct copy_task {
    int from, to;
    bool best;
    char name[32]; /* of a file of the checkpoint or OUT/best; "": the records */
} copy_task;

typedef struct restoration {
    const disks *d;
    bool whole, may_lack;
    inventory *mine, *all; /* all: owned, and only on disk 0 */
    choice chosen;
    file_transfer *transfer;
    bool has_one_copy; /* no second disk gets the metrics, or the files of some ranks */
    bool omits_model;
} restoration;

/* ---- what to remove ---- */

/* All checkpoints from this step on, except the one with this id. */
static tally_status set_aside_from(const char *out, uint64_t step, uint64_t id)
{
    char path[TALLY_PATH_MOST], aside[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count;

    TALLY_TRY(tally_checkpoint_list(out, &steps, &count));
    for (size_t i = 0; i < count && steps[i] >= step; i++) {
        TALLY_SCOPED_MANIFEST m = {0};

        TALLY_TRY(tally_checkpoint_path(path, out, steps[i], ""));
        TALLY_TRY(tally_checkpoint_path(aside, out, steps[i], incomplete));
        const tally_status status = tally_manifest_read(&m, path);

        if (status == TALLY_FILE) return status;
        if (status || (m.xxh3 != id && rename(path, aside) != 0))
            tally_checkpoint_set_aside(out, steps[i], path);
    }
    tally_error_clear();
    return TALLY_OK;
}

/* Removes the incomplete checkpoints that were set aside, once the run has passed their
 * step. */
static void remove_incomplete(const char *out, uint64_t max_step)
{
    char path[TALLY_PATH_MOST], *end;
    DIR *directory = tally_path(path, "%s/checkpoints", out) ? NULL : opendir(path);
    const struct dirent *entry;

    while (directory && (entry = readdir(directory))) {
        if (strncmp(entry->d_name, "step-", 5) != 0) continue;
        const uint64_t step = strtoull(entry->d_name + 5, &end, 10);

        if (step <= max_step && strcmp(end, incomplete) == 0 &&
            !tally_checkpoint_path(path, out, step, incomplete))
            tally_directory_remove(path);
    }
    if (directory) closedir(directory);
}

static tally_status remove_outdated(const restoration *r)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_lock_check_launch(r->d->path));
    remove_incomplete(r->d->path, r->chosen.step);
    TALLY_TRY(tally_path(path, "%s/best", r->d->path));
    if (r->chosen.best_id && !inventory_find(r->mine, r->chosen.best_id, true))
        tally_directory_remove(path);
    return set_aside_from(r->d->path, r->chosen.step, r->chosen.id);
}

/* ---- what to send ---- */

/* Two disks keep the metrics, and all of a finished run. */
static bool keeps_records(const restoration *r, int disk)
{
    return disk == 0 || (!r->has_one_copy && disk == r->d->second[0]);
}

static const char *folder_of(const restoration *r, bool best, char name[64])
{
    disks_checkpoint_folder(name, r->chosen.step);
    return best ? "best" : name;
}

static tally_status take_task(const restoration *r, const copy_task *t)
{
    char name[64];
    const char *folder = folder_of(r, t->best, name);

    if (t->to == r->d->keepers->rank)
        return transfer_receive_from(r->transfer, t->from);
    file_sender *sender = transfer_send_to(r->transfer, t->to);

    if (strcmp(t->name, "manifest.json") == 0)
        TALLY_TRY(file_sender_add(sender, folder, "score.json", NULL));
    if (t->name[0]) return file_sender_add(sender, folder, t->name, NULL);
    TALLY_TRY(file_sender_add(sender, ".", "metrics.jsonl", NULL));
    TALLY_TRY(file_sender_add_folder(sender, "probes", 0));
    TALLY_TRY(file_sender_add(sender, ".", "reference.safetensors", NULL));
    TALLY_TRY(file_sender_add(sender, ".", "python-labels.json", NULL));
    TALLY_TRY(file_sender_add(sender, ".", "python-omitted.json", NULL));
    if (!r->omits_model) TALLY_TRY(file_sender_add_folder(sender, "model", 0));
    if (!r->whole) return TALLY_OK;
    TALLY_TRY(file_sender_add(sender, ".", "verdict.json", NULL));
    return file_sender_add(sender, ".", "shards.csv", NULL);
}

static tally_status assign(const restoration *r, int disk, const copy_task *t)
{
    return disk ? tally_send(r->d->keepers, disk, DISK_TASK_TAG, t, sizeof *t)
                : take_task(r, t);
}

static tally_status schedule_file(const restoration *r, bool best, uint64_t i,
                                  const tally_listed *file)
{
    const uint64_t id = best ? r->chosen.best_id : r->chosen.id;
    copy_task t = {(int)i, .best = best};

    if (r->has_one_copy && file->readers) return TALLY_OK;
    memcpy(t.name, file->name, sizeof t.name);
    for (; id && t.to < r->d->count; t.to++) {
        if (inventory_has(inventory_find(&r->all[t.to], id, best), i) ||
            (i != INVENTORY_MANIFEST &&
             !(r->whole ? keeps_records(r, t.to) : disks_keeps(r->d, t.to, file))))
            continue;
        t.from = inventory_holder(r->all, r->d->count, id, best, i, t.from + 1);
        if (t.from < 0) break;
        TALLY_TRY(assign(r, t.from, &t));
        TALLY_TRY(assign(r, t.to, &t));
    }
    return TALLY_OK;
}

/* Disk 0 has the manifests by now. */
static tally_status schedule_files(const restoration *r)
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

/* The first disk whose metrics reach furthest towards the checkpoint. */
static int disk_of_metrics(const restoration *r)
{
    int chosen = 0;

    for (int disk = 1; disk < r->d->count; disk++)
        if (tally_min(r->all[disk].metrics_step, r->chosen.step) >
            r->all[chosen].metrics_step)
            chosen = disk;
    return chosen;
}

static tally_status schedule_manifests(const restoration *r)
{
    static const tally_listed manifest = {"manifest.json"};

    for (copy_task t = {disk_of_metrics(r)}; t.to < r->d->count; t.to++) {
        if (t.to == t.from || !keeps_records(r, t.to)) continue;
        TALLY_TRY(assign(r, t.from, &t));
        TALLY_TRY(assign(r, t.to, &t));
    }
    TALLY_TRY(schedule_file(r, false, INVENTORY_MANIFEST, &manifest));
    return schedule_file(r, true, INVENTORY_MANIFEST, &manifest);
}

/* The barrier keeps these messages from the receives of an earlier transfer. */
static tally_status exchange(const restoration *r,
                             tally_status (*schedule)(const restoration *))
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

/* ---- the files beside the checkpoints ---- */

/* The run's manifest comes from the copy in the checkpoint. */
static tally_status restore_manifest(const char *out, uint64_t step, bool replaces)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};
    json_auto_t *present = NULL;
    bool exists;

    TALLY_TRY(tally_checkpoint_path(path, out, step, ""));
    TALLY_TRY(tally_manifest_read(&m, path));
    TALLY_TRY(tally_path(path, "%s/manifest.json", out));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!replaces && exists && tally_description_find(&present, out) == TALLY_FILE)
        return TALLY_FILE;
    tally_error_clear();
    if (!m.run ||
        (present && tally_description_run(present) == tally_description_run(m.run)))
        return TALLY_OK;
    return tally_checked_json_write(m.run, out);
}

/* A run refuses to resume if its metrics record a later checkpoint that is missing. */
static tally_status truncate_metrics(const char *out, uint64_t step)
{
    char path[TALLY_PATH_MOST];
    uint64_t recorded;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", out));
    TALLY_TRY(tally_metrics_saved(path, &recorded));
    return recorded > step ? tally_metrics_truncate(out, step) : TALLY_OK;
}

/* ---- all of it ---- */

/* What gave an I/O error may be intact, so only a copy on another disk can replace it. */
static choice choose(const restoration *r, uint64_t max_step)
{
    const int count = r->d->count;
    const held_folder *found =
        inventory_choose(r->all, count, false, max_step, r->may_lack);
    choice c = {.unreadable_disk = -1};

    for (int disk = 0; disk < count; disk++)
        c.unlisted_step = tally_max(c.unlisted_step, r->all[disk].unlisted_step);
    if (found && found->step >= c.unlisted_step) {
        const held_folder *best =
            inventory_choose(r->all, count, true, found->step, true);

        c = (choice){found->id, found->step, best ? best->id : 0,
                     .unreadable_disk = -1};
    }
    for (int disk = 0; disk < count && c.unreadable_disk < 0; disk++) {
        c.has_unreadable_best = r->all[disk].has_unreadable_best;
        if (r->all[disk].unreadable_step > c.step ||
            (c.has_unreadable_best && !c.best_id))
            c.unreadable_disk = disk;
    }
    return c;
}

/* The last checkpoint with copies may be older than those of a first inventory. */
static tally_status choose_checkpoint(restoration *r)
{
    const disks *d = r->d;
    choice *c = &r->chosen;

    for (c->unlisted_step = UINT64_MAX; c->unlisted_step;) {
        free(r->all);
        r->all = NULL;
        TALLY_TRY(inventory_take(r->mine, d->path, c->unlisted_step));
        TALLY_TRY(tally_gather_to_root(d->keepers, r->mine, sizeof *r->mine, &r->all));
        if (r->all) *c = choose(r, c->unlisted_step);
        TALLY_TRY(comm_broadcast(d->keepers, 0, c, sizeof *c));
    }
    if (c->unreadable_disk < 0) return TALLY_OK;
    return TALLY_FAIL(
        FILE,
        "an I/O error keeps disk %d from reading %s of %s, and no other disk has a copy; nothing was changed",
        c->unreadable_disk, c->has_unreadable_best ? "best/" : "the newest checkpoint",
        d->path);
}

static tally_status copy_chosen(const restoration *r)
{
    TALLY_TRY(exchange(r, schedule_manifests));
    return exchange(r, schedule_files);
}

tally_status restore_chosen(const disks *d, file_transfer *transfer, inventory *all,
                            restore_choice chosen, bool copies_model)
{
    return copy_chosen(&(restoration){
        .d = d,
        .all = all,
        .chosen = {chosen.id, chosen.step, chosen.best_id},
        .transfer = transfer,
        .has_one_copy = true,
        .omits_model = !copies_model
    });
}

static tally_status replace_outdated(const restoration *r)
{
    TALLY_TRY(remove_outdated(r));
    TALLY_TRY(copy_chosen(r));
    TALLY_TRY(restore_manifest(r->d->path, r->chosen.step, false));
    return r->all ? truncate_metrics(r->d->path, r->chosen.step) : TALLY_OK;
}

/* *step <- that of the chosen checkpoint, if there is one. */
static tally_status restore_keeper(const disks *d, file_transfer *transfer,
                                   restore_goal goal, int64_t *step)
{
    inventory mine;
    restoration r = {d, goal == RESTORE_WHOLE,
                     goal == RESTORE_PARTIAL || d->may_lose_private, &mine,
                     .transfer = transfer};
    tally_status status = choose_checkpoint(&r);

    if (r.chosen.id) *step = (int64_t)r.chosen.step;
    if (!status && r.chosen.id) status = replace_outdated(&r);
    free(r.all);
    return status;
}

tally_status restore_disks(const disks *d, file_transfer *transfer, restore_goal goal,
                           uint64_t keep, int64_t *step)
{
    *step = -1;
    if (d->keepers) TALLY_TRY(restore_keeper(d, transfer, goal, step));
    TALLY_TRY(tally_all_reduce_once(d->comm, step, 1, TALLY_INT64, TALLY_LARGEST));
    if (*step >= 0 && d->keepers)
        tally_checkpoint_prune(d->path, (uint64_t)*step, keep);
    return TALLY_OK;
}

tally_status restore_description(const disks *d, uint64_t step)
{
    return tally_agree(d->comm,
                       d->keepers ? restore_manifest(d->path, step, true) : TALLY_OK);
}

static tally_status empty_disk(const char *out, bool resumed)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(set_aside_from(out, 0, 0));
    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", out));
    remove(path);
    TALLY_TRY(tally_path(path, "%s/manifest.json", out));
    if (!resumed) remove(path);
    return TALLY_OK;
}

tally_status restore_empty(const disks *d, bool resumed)
{
    return tally_agree(d->comm, d->keepers ? empty_disk(d->path, resumed) : TALLY_OK);
}
