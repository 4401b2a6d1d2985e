/* restore.c — gives every disk of a job its parts of the newest complete checkpoint.
 *
 *     keepers    list what they hold, and gather the lists
 *                choose the same checkpoint, OUT/best and copy of the metrics from them
 *                set aside what is newer or of the same step but different
 *                send each other what is missing; one of the disks that have a file sends it
 *     all        wait for that
 *     keepers    prune
 *
 * Nothing that the chosen checkpoint consists of is removed, so a kill at any moment leaves
 * it complete. */

#include "run/elastic/restore.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "comm/collective/reduce.h"
#include "comm/tags.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/description.h"
#include "run/elastic/inventory.h"
#include "run/metrics/metrics.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MIN_WINDOW = 4, TOTAL_WINDOW = 128 };

static const char incomplete[] = ".incomplete";

typedef struct restoration {
    const disks *d;
    int me;
    bool whole, may_lack;
    const inventory *all;
    const held_folder *checkpoint, *best; /* best may be NULL */
    file_transfer *transfer;              /* with all other disks, in their order */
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
    remove_incomplete(r->d->path, r->checkpoint->step);
    TALLY_TRY(tally_path(path, "%s/best", r->d->path));
    if (r->best && !inventory_find(&r->all[r->me], r->best->id, true))
        tally_directory_remove(path);
    return set_aside_from(r->d->path, r->checkpoint->step, r->checkpoint->id);
}

/* ---- what to send ---- */

/* Two disks keep the metrics, and all of a finished run. */
static bool keeps_records(const disks *d, int disk)
{
    return disk == 0 || disk == d->second[0];
}

static file_sender *sender_to(const restoration *r, int disk)
{
    return &r->transfer->senders[disk - (disk > r->me)];
}

static int first_with_folder(const restoration *r, uint64_t id, bool best)
{
    int disk = 0;

    while (!inventory_find(&r->all[disk], id, best))
        disk++;
    return disk;
}

static tally_status pack_for(const restoration *r, int to, const char *folder,
                             const tally_manifest *m, bool best)
{
    const held_folder *theirs = inventory_find(&r->all[to], m->xxh3, best);
    file_sender *sender = sender_to(r, to);

    if (!theirs && first_with_folder(r, m->xxh3, best) == r->me) {
        TALLY_TRY(file_sender_add(sender, folder, "score.json", NULL));
        TALLY_TRY(file_sender_add(sender, folder, "manifest.json", NULL));
    }
    for (size_t i = 0; i < m->count; i++) {
        const char *name = m->files[i].name;

        if (!inventory_has(theirs, i) &&
            (r->whole ? keeps_records(r->d, to)
                      : disks_keeps(r->d, to, &m->files[i])) &&
            inventory_holder(r->all, r->d->count, m->xxh3, best, i) == r->me)
            TALLY_TRY(file_sender_add(sender, folder, name, NULL));
    }
    return TALLY_OK;
}

static tally_status pack_folder(const restoration *r, const held_folder *chosen,
                                bool best)
{
    char folder[64] = "best", path[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};

    if (!chosen || !inventory_find(&r->all[r->me], chosen->id, best)) return TALLY_OK;
    if (!best) disks_checkpoint_folder(folder, chosen->step);
    TALLY_TRY(tally_path(path, "%s/%s", r->d->path, folder));
    TALLY_TRY(tally_manifest_read(&m, path));
    for (int to = 0; to < r->d->count; to++)
        if (to != r->me) TALLY_TRY(pack_for(r, to, folder, &m, best));
    return TALLY_OK;
}

/* The first disk whose metrics reach furthest towards the checkpoint. */
static int disk_of_metrics(const restoration *r)
{
    int chosen = 0;

    for (int disk = 1; disk < r->d->count; disk++)
        if (tally_min(r->all[disk].metrics_step, r->checkpoint->step) >
            r->all[chosen].metrics_step)
            chosen = disk;
    return chosen;
}

static tally_status pack_records(const restoration *r, int to)
{
    file_sender *sender = sender_to(r, to);

    TALLY_TRY(file_sender_add(sender, ".", "metrics.jsonl", NULL));
    TALLY_TRY(file_sender_add_folder(sender, "probes", 0));
    if (!r->whole) return TALLY_OK;
    TALLY_TRY(file_sender_add(sender, ".", "verdict.json", NULL));
    TALLY_TRY(file_sender_add(sender, ".", "shards.csv", NULL));
    return file_sender_add_folder(sender, "model", 0);
}

static tally_status exchange(const restoration *r)
{
    const disks *d = r->d;
    const size_t window = tally_min(
        tally_max(TOTAL_WINDOW / (size_t)d->count, MIN_WINDOW), TRANSFER_MAX_WINDOW);

    TALLY_TRY(transfer_open(r->transfer, (transfer_link){d->keepers, d->path,
                                                         .tag = DISK_RESTORE_TAG,
                                                         .window = window}));
    for (int disk = 0; disk < d->count; disk++) {
        if (disk == r->me) continue;
        transfer_send_to(r->transfer, disk);
        TALLY_TRY(transfer_receive_from(r->transfer, disk));
        if (keeps_records(d, disk) && disk_of_metrics(r) == r->me)
            TALLY_TRY(pack_records(r, disk));
    }
    TALLY_TRY(pack_folder(r, r->checkpoint, false));
    TALLY_TRY(pack_folder(r, r->best, true));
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

/* The last checkpoint with copies may be older than those of a first inventory. */
static tally_status choose_checkpoint(restoration *r, inventory *mine, inventory *all)
{
    const disks *d = r->d;

    for (uint64_t max_step = UINT64_MAX; max_step && !r->checkpoint;) {
        TALLY_TRY(inventory_take(mine, d->path, max_step));
        TALLY_TRY(tally_gather_all(d->keepers, mine, sizeof *mine, all));
        r->checkpoint = inventory_choose(all, d->count, false, max_step, r->may_lack);
        max_step = 0;
        for (int disk = 0; disk < d->count; disk++)
            max_step = tally_max(max_step, all[disk].unlisted_step);
        if (r->checkpoint && r->checkpoint->step < max_step) r->checkpoint = NULL;
    }
    return TALLY_OK;
}

/* What gave an I/O error may be intact, so only a copy on another disk can replace it. */
static tally_status check_readable(const restoration *r)
{
    for (int disk = 0; disk < r->d->count; disk++) {
        const inventory *v = &r->all[disk];

        if (v->unreadable_step > (r->checkpoint ? r->checkpoint->step : 0) ||
            (v->has_unreadable_best && !r->best))
            return TALLY_FAIL(
                FILE,
                "an I/O error keeps disk %d from reading %s of %s, and no other disk has a copy; nothing was changed",
                disk, v->has_unreadable_best ? "best/" : "the newest checkpoint",
                r->d->path);
    }
    return TALLY_OK;
}

/* *step <- that of the chosen checkpoint, if there is one. */
static tally_status restore_keeper(const disks *d, file_transfer *transfer,
                                   restore_goal goal, int64_t *step)
{
    TALLY_SCOPED_ARENA arena = {0};
    inventory *mine = tally_arena_allocate(&arena, 1, sizeof *mine);
    inventory *all = tally_arena_allocate(&arena, (size_t)d->count, sizeof *all);
    restoration r = {d,
                     d->keepers->rank,
                     goal == RESTORE_WHOLE,
                     goal == RESTORE_PARTIAL || d->may_lose_private,
                     all,
                     .transfer = transfer};

    TALLY_TRY(tally_arena_check(&arena, "the checkpoints of %d disks", d->count));
    TALLY_TRY(choose_checkpoint(&r, mine, all));
    if (r.checkpoint)
        r.best = inventory_choose(all, d->count, true, r.checkpoint->step, true);
    TALLY_TRY(check_readable(&r));
    if (!r.checkpoint) return TALLY_OK;
    *step = (int64_t)r.checkpoint->step;
    TALLY_TRY(remove_outdated(&r));
    TALLY_TRY(exchange(&r));
    TALLY_TRY(restore_manifest(d->path, r.checkpoint->step, false));
    return r.me == 0 ? truncate_metrics(d->path, r.checkpoint->step) : TALLY_OK;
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
