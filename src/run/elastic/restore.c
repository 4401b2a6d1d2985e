/* restore.c — gives every disk of a job its parts of the newest complete checkpoint.
 *
 *     keepers    list what they hold, and gather the lists
 *                choose the same checkpoint, OUT/best and copy of the metrics from them
 *                set aside what is newer or of the same step but different
 *                send each other one parcel; one of the disks that have a file sends it
 *     all        wait for that
 *     keepers    prune
 *
 * Nothing that the chosen checkpoint consists of is removed, so a kill at any moment leaves
 * it complete. */

#include "run/elastic/restore.h"

#include "base/allocation.h"
#include "base/scalar.h"
#include "run/checkpoint/checked_json.h"
#include "run/checkpoint/description.h"
#include "run/elastic/inventory.h"
#include "run/elastic/parcel.h"
#include "run/metrics/metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WHOLE_DISKS = 2 }; /* the first so many keep the metrics, and a finished run */

typedef struct restoration {
    const disks *d;
    int me;
    bool whole;
    const inventory *all;
    const held_folder *checkpoint, *best; /* best may be NULL */
    parcel *parcels;                      /* one for each disk */
} restoration;

/* ---- what to remove ---- */

/* All checkpoints from this step on, except the one with this id. */
static tally_status set_aside_from(const char *out, uint64_t step, uint64_t id)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count;

    TALLY_TRY(tally_checkpoint_list(out, &steps, &count));
    for (size_t i = 0; i < count && steps[i] >= step; i++) {
        TALLY_SCOPED_MANIFEST m = {0};

        TALLY_TRY(tally_checkpoint_path(path, out, steps[i], ""));
        if (tally_manifest_read(&m, path) || m.xxh3 != id)
            tally_checkpoint_set_aside(out, steps[i], path);
    }
    tally_error_clear();
    return TALLY_OK;
}

static tally_status remove_outdated(const restoration *r)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_lock_check_launch(r->d->path));
    TALLY_TRY(tally_path(path, "%s/best", r->d->path));
    if (r->best && !inventory_find(&r->all[r->me], r->best->id, true))
        tally_directory_remove(path);
    return set_aside_from(r->d->path, r->checkpoint->step, r->checkpoint->id);
}

/* ---- what to send ---- */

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
    const char *out = r->d->path;
    parcel *p = &r->parcels[to];

    if (!theirs && first_with_folder(r, m->xxh3, best) == r->me) {
        TALLY_TRY(parcel_add(p, out, folder, "score.json", NULL));
        TALLY_TRY(parcel_add(p, out, folder, "manifest.json", NULL));
    }
    for (size_t i = 0; i < m->count; i++) {
        const char *name = m->files[i].name;

        if (!inventory_has(theirs, i) &&
            ((r->whole && to < WHOLE_DISKS) || disks_keeps(r->d, to, m, name)) &&
            inventory_holder(r->all, r->d->count, m->xxh3, best, i) == r->me)
            TALLY_TRY(parcel_add(p, out, folder, name, NULL));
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
    const char *out = r->d->path;
    parcel *p = &r->parcels[to];

    TALLY_TRY(parcel_add(p, out, ".", "metrics.jsonl", NULL));
    TALLY_TRY(parcel_add_folder(p, out, "probes", 0));
    if (!r->whole) return TALLY_OK;
    TALLY_TRY(parcel_add(p, out, ".", "verdict.json", NULL));
    TALLY_TRY(parcel_add(p, out, ".", "shards.csv", NULL));
    return parcel_add_folder(p, out, "model", 0);
}

static tally_status exchange(const restoration *r)
{
    tally_comm *c = r->d->keepers;

    TALLY_TRY(pack_folder(r, r->checkpoint, false));
    TALLY_TRY(pack_folder(r, r->best, true));
    for (int to = 0; to < c->size; to++) {
        if (to == r->me) continue;
        if (to < WHOLE_DISKS && disk_of_metrics(r) == r->me)
            TALLY_TRY(pack_records(r, to));
        TALLY_TRY(parcel_send(&r->parcels[to], c, to));
    }
    TALLY_TRY(parcel_receive_from_all(c, r->d->path));
    for (int to = 0; to < c->size; to++)
        TALLY_TRY(parcel_wait(&r->parcels[to]));
    return TALLY_OK;
}

/* ---- the files beside the checkpoints ---- */

/* The run's manifest comes from the copy in the checkpoint. */
static tally_status restore_manifest(const char *out, uint64_t step)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};
    TALLY_SCOPED char *text = NULL;
    json_auto_t *present = NULL;

    TALLY_TRY(tally_checkpoint_path(path, out, step, ""));
    TALLY_TRY(tally_manifest_read(&m, path));
    TALLY_TRY(tally_path(path, "%s/manifest.json", out));
    if (tally_file_exists(path) && tally_description_find(&present, out))
        tally_error_clear();
    if (!m.run ||
        (present && tally_description_run(present) == tally_description_run(m.run)))
        return TALLY_OK;
    TALLY_TRY(tally_checked_json_print(m.run, &text));
    return tally_file_replace(path, text, strlen(text));
}

/* A run refuses to resume if its metrics record a later checkpoint that is missing. */
static tally_status truncate_metrics(const char *out, uint64_t step)
{
    char path[TALLY_PATH_MOST];
    tally_metrics *metrics;
    uint64_t recorded;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", out));
    TALLY_TRY(tally_metrics_saved(path, &recorded));
    if (recorded <= step) return TALLY_OK;
    TALLY_TRY(tally_metrics_open(&metrics, path, step));
    tally_metrics_close(metrics);
    return TALLY_OK;
}

/* ---- all of it ---- */

/* *step <- that of the chosen checkpoint, if there is one. */
static tally_status restore_keeper(const disks *d, bool whole, int64_t *step)
{
    TALLY_SCOPED_ARENA arena = {0};
    inventory *mine = tally_arena_allocate(&arena, 1, sizeof *mine);
    inventory *all = tally_arena_allocate(&arena, (size_t)d->count, sizeof *all);
    restoration r = {d, d->keepers->rank, whole, all};

    r.parcels = tally_arena_allocate(&arena, (size_t)d->count, sizeof *r.parcels);
    TALLY_TRY(tally_arena_check(&arena, "the checkpoints of %d disks", d->count));
    TALLY_TRY(inventory_take(mine, d->path));
    TALLY_TRY(tally_gather_all(d->keepers, mine, sizeof *mine, all));
    r.checkpoint = inventory_choose(all, d->count, false, UINT64_MAX);
    if (!r.checkpoint) return TALLY_OK;
    r.best = inventory_choose(all, d->count, true, r.checkpoint->step);
    *step = (int64_t)r.checkpoint->step;
    TALLY_TRY(remove_outdated(&r));
    tally_status status = exchange(&r);

    for (int to = 0; to < d->count; to++)
        parcel_close(&r.parcels[to]);
    TALLY_TRY(status);
    TALLY_TRY(restore_manifest(d->path, r.checkpoint->step));
    return r.me == 0 ? truncate_metrics(d->path, r.checkpoint->step) : TALLY_OK;
}

tally_status restore_disks(const disks *d, bool whole, uint64_t keep, bool *found)
{
    int64_t step = -1;

    if (d->keepers) TALLY_TRY(restore_keeper(d, whole, &step));
    TALLY_TRY(tally_all_reduce(d->comm, &step, 1, TALLY_INT64, TALLY_LARGEST));
    *found = step >= 0;
    if (*found && d->keepers) tally_checkpoint_prune(d->path, (uint64_t)step, keep);
    return TALLY_OK;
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
