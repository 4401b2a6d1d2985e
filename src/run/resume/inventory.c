/* inventory.c — what each disk holds of a run. */

#include "run/resume/inventory.h"

#include "base/allocation.h"
#include "run/checkpoint/retention/lineage.h"
#include "run/checkpoint/rewind/location.h"
#include "run/checkpoint/split/files.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Checksums are compared in OUT/best and so many checkpoints, and in older ones lengths. */
enum { VERIFIED_CHECKPOINTS = 2 };

/* What is damaged or unreadable counts as missing: another disk may have it.  Returns whether there
 * was an I/O error. */
static bool list_folder(held_folder *to, const char *path, bool verifies)
{
    TALLY_SCOPED_MANIFEST m = {0};
    const split_folder folder = {path, &m};
    char file[TALLY_PATH_MOST];
    tally_status status = tally_manifest_read(&m, path);
    bool has_error = status == TALLY_FILE;

    if (status || m.count > INVENTORY_MAX_FILES) return has_error;
    to->id = m.xxh3;
    to->job = lineage_origin(&m).job;
    to->step = m.step;
    to->files = m.count;
    for (size_t i = 0; i < m.count; i++) {
        bool exists = false;

        if (tally_checkpoint_file_of(m.files[i].name) == TALLY_FILE_OF_RANK)
            to->of_rank[i / 8] |= (uint8_t)(1 << i % 8);
        status = split_file_look(folder, &m.files[i], file, &exists);
        if (!status && exists && verifies) status = split_file_verify(folder, i);
        if (!status && exists) to->intact[i / 8] |= (uint8_t)(1 << i % 8);
        has_error |= status == TALLY_FILE;
    }
    return has_error;
}

tally_status inventory_metrics_step(const char *out, uint64_t *last)
{
    static const char key[] = "{\"step\":";
    char path[TALLY_PATH_MOST], tail[1024] = "";

    *last = 0;
    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", out));
    FILE *file = fopen(path, "re");

    if (!file && (errno == ENOENT || errno == ENOTDIR)) return TALLY_OK;
    if (!file) return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (fseek(file, 1 - (long)sizeof tail, SEEK_END) != 0) fseek(file, 0, SEEK_SET);
    const size_t n = fread(tail, 1, sizeof tail - 1, file);
    const int error = ferror(file) ? errno : 0;

    fclose(file);
    if (error) return TALLY_FAIL(FILE, "cannot read %s: %s", path, strerror(error));
    for (const char *at = tail;
         (at = memmem(at, n - (size_t)(at - tail), key, sizeof key - 1)); at++) {
        const uint64_t step = strtoull(at + sizeof key - 1, NULL, 10);

        if (step > *last) *last = step;
    }
    return TALLY_OK;
}

tally_status inventory_take(inventory *v, const char *out, uint64_t max_step)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    tally_status status = TALLY_OK;
    size_t count;

    memset(v, 0, sizeof *v);
    v->max_step = max_step;
    v->has_foreign_best = location_has_foreign_best(out, &status);
    v->has_foreign_model = location_has_foreign_model(out, &status);
    TALLY_TRY(status);
    TALLY_TRY(tally_path(path, "%s/best", out));
    list_folder(&v->folders[INVENTORY_BEST], path, true);
    TALLY_TRY(tally_checkpoint_list(out, &steps, &count));
    for (size_t i = 0, listed = 0; i < count; i++) {
        if (steps[i] > max_step) continue;
        if (!listed) v->newest_step = steps[i];
        if (++listed == INVENTORY_FOLDERS) {
            v->unlisted_step = steps[i];
            break;
        }
        TALLY_TRY(tally_checkpoint_path(path, out, steps[i], ""));
        if (list_folder(&v->folders[listed], path, listed <= VERIFIED_CHECKPOINTS) &&
            !v->unreadable_step)
            v->unreadable_step = steps[i];
    }
    tally_error_clear();
    return TALLY_OK;
}

const held_folder *inventory_find(const inventory *v, uint64_t id, bool best)
{
    for (int k = 0; k < INVENTORY_FOLDERS; k++)
        if ((k == INVENTORY_BEST) == best && v->folders[k].id == id)
            return &v->folders[k];
    return NULL;
}

bool inventory_has(const held_folder *folder, uint64_t i)
{
    return folder && (i == INVENTORY_MANIFEST || folder->intact[i / 8] >> i % 8 & 1);
}

int inventory_holder(const inventory *all, int disks, uint64_t id, bool best,
                     uint64_t i, int first)
{
    for (int k = 0; k < disks; k++) {
        const int disk = (first + k) % disks;

        if (!all[disk].is_stale &&
            inventory_has(inventory_find(&all[disk], id, best), i))
            return disk;
    }
    return -1;
}

uint64_t inventory_find_missing(const inventory *all, int disks,
                                const held_folder *folder, bool best, bool may_lack)
{
    for (uint64_t i = 0; i < folder->files; i++)
        if (!(may_lack && folder->of_rank[i / 8] >> i % 8 & 1) &&
            inventory_holder(all, disks, folder->id, best, i, 0) < 0)
            return i;
    return folder->files;
}

const held_folder *inventory_choose(const inventory *all, int disks, bool best,
                                    uint64_t max_step, bool may_lack)
{
    const held_folder *chosen = NULL;

    for (int disk = 0; disk < disks; disk++)
        for (int k = 0; k < INVENTORY_FOLDERS; k++) {
            const held_folder *folder = &all[disk].folders[k];

            if ((k == INVENTORY_BEST) == best && folder->id &&
                folder->step <= max_step && (!chosen || folder->step > chosen->step) &&
                inventory_holder(all, disks, folder->id, best, INVENTORY_MANIFEST, 0) ==
                    disk &&
                inventory_find_missing(all, disks, folder, best, may_lack) ==
                    folder->files)
                chosen = folder;
        }
    return chosen;
}
