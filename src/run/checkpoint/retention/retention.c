/* retention.c — which checkpoints stay.
 *
 * Only remove_superseded removes a checkpoint.  Its caller names a later one that is complete: the ranks
 * have agreed on its save, or a resume has found all its files.  Anything that this one does not
 * supersede keeps its files, under a name that no run looks for. */

#include "run/checkpoint/retention/retention.h"

#include "base/allocation.h"
#include "base/status.h"
#include "base/system/directory.h"
#include "run/checkpoint/retention/lineage.h"
#include "run/elastic/supervision.h"

#include <errno.h>
#include <stdio.h>

enum { MAX_NAMES = 1000 };

/* A rename fails over a folder that is not empty. */
bool tally_checkpoint_set_aside(const char *out, uint64_t step, const char *folder,
                                char aside[TALLY_PATH_MOST])
{
    char end[32] = ".unread";

    for (int i = 2; i < MAX_NAMES && !tally_checkpoint_path(aside, out, step, end);
         i++) {
        if (rename(folder, aside) == 0) return true;
        if (errno != ENOTEMPTY && errno != EEXIST) break;
        snprintf(end, sizeof end, ".unread-%d", i);
    }
    return false;
}

/* ---- removing ---- */

/* After the loss of a host, an elastic job repeats the steps whose checkpoints had no copies yet.
 * Checkpoints that name no job have no known branch, and are ordered by their steps. */
static bool supersedes(const tally_manifest *complete, checkpoint_origin older)
{
    return older.step < complete->step &&
           (!older.job || lineage_includes(complete->run, older) ||
            supervision_has_launched(older.job));
}

/* Returns false if the checkpoint at `path` can be read, and is not superseded. */
static bool remove_superseded(const char *path, const tally_manifest *complete)
{
    TALLY_SCOPED_MANIFEST m = {0};

    if (tally_manifest_read(&m, path)) return true;
    if (!supersedes(complete, lineage_origin(&m))) return false;
    tally_directory_remove(path);
    return true;
}

static tally_status read_step(tally_manifest *m, const char *out, uint64_t step)
{
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_checkpoint_path(path, out, step, ""));
    return tally_manifest_read(m, path);
}

void tally_checkpoint_remove(const char *out, const char *path, uint64_t complete)
{
    TALLY_SCOPED_MANIFEST m = {0};

    if (!read_step(&m, out, complete)) remove_superseded(path, &m);
}

/* ---- pruning ---- */

static bool is_kept(uint64_t step, const uint64_t *pinned, const json_t *description)
{
    const json_t *kept = json_object_get(description, TALLY_KEPT_STEPS_KEY);

    for (size_t i = 0; step && pinned && i < TALLY_PINNED_COUNT; i++)
        if (pinned[i] == step) return true;
    for (size_t i = 0; i < json_array_size(kept); i++)
        if ((uint64_t)json_integer_value(json_array_get(kept, i)) == step) return true;
    return false;
}

static tally_status remove_if_repeated(const void *complete, const char *checkpoints,
                                       const char *name)
{
    TALLY_SCOPED_MANIFEST m = {0};
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", checkpoints, name));
    if (!tally_manifest_read(&m, path) &&
        supervision_has_launched(lineage_origin(&m).job))
        remove_superseded(path, complete);
    return TALLY_OK;
}

/* Each lost host would otherwise leave checkpoints for good. */
static void remove_repeated(const char *out, const tally_manifest *complete)
{
    char path[TALLY_PATH_MOST];

    if (supervision_find().launch && !tally_path(path, "%s/checkpoints", out))
        (void)tally_directory_visit(path, "step-*.unread*", remove_if_repeated,
                                    complete);
}

/* f: the open folder, or NULL. */
static void prune(const char *out, uint64_t complete, uint64_t keep,
                  const tally_folder *f)
{
    char path[TALLY_PATH_MOST], aside[TALLY_PATH_MOST];
    TALLY_SCOPED_MANIFEST m = {0};
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count, kept = 1;

    if (read_step(&m, out, complete) || tally_checkpoint_list(out, &steps, &count))
        return;
    for (size_t i = 0; i < count; i++) {
        if (steps[i] >= complete || kept++ < keep ||
            is_kept(steps[i], f ? f->pinned : NULL, f ? f->description : m.run) ||
            tally_checkpoint_path(path, out, steps[i], ""))
            continue;
        if (f && tally_lock_confirm(f->lock)) return;
        if (!remove_superseded(path, &m))
            tally_checkpoint_set_aside(out, steps[i], path, aside);
    }
    remove_repeated(out, &m);
}

void tally_checkpoint_prune(const char *out, uint64_t complete, uint64_t keep)
{
    prune(out, complete, keep, NULL);
}

tally_status tally_checkpoint_set_aside_from(const char *out, uint64_t first)
{
    char path[TALLY_PATH_MOST], aside[TALLY_PATH_MOST];
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count;

    TALLY_TRY(tally_checkpoint_list(out, &steps, &count));
    for (size_t i = 0; i < count && steps[i] >= first; i++) {
        TALLY_TRY(tally_checkpoint_path(path, out, steps[i], ""));
        if (!tally_checkpoint_set_aside(out, steps[i], path, aside))
            return TALLY_FAIL_ERRNO(errno, "cannot rename %s to %s", path, aside);
    }
    return TALLY_OK;
}

static bool may_write(const tally_folder *f)
{
    return tally_folder_is_keeper(f) && tally_lock_check(f->lock) == TALLY_OK;
}

void tally_folder_prune(const tally_folder *f, uint64_t keep)
{
    if (may_write(f)) prune(f->path, f->saved, keep, f);
}

void tally_folder_remove(const tally_folder *f, uint64_t step)
{
    char path[TALLY_PATH_MOST];

    if (may_write(f) && !is_kept(step, f->pinned, f->description) &&
        !tally_checkpoint_path(path, f->path, step, ""))
        tally_checkpoint_remove(f->path, path, f->saved);
}
