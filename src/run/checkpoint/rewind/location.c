/* location.c — what a path on the command line names, and whether a command may write there. */

#include "run/checkpoint/rewind/location.h"

#include "base/allocation.h"
#include "base/system/directory.h"
#include "run/checkpoint/checkpoint.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

static const size_t max_json_bytes = (size_t)64 << 20;

static bool contains(const char *folder, const char *name, tally_status *status)
{
    bool exists = false;

    if (!*status) *status = tally_directory_has(folder, name, &exists);
    return exists;
}

/* Whether the file has both texts.  One that is too large for a manifest is not read. */
static bool has_text(const char *folder, const char *name, const char *first,
                     const char *second, tally_status *status)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    bool exists = false;
    uint64_t bytes = 0;
    size_t n;

    if (!*status) *status = tally_path(path, "%s/%s", folder, name);
    if (!*status) *status = tally_file_look(path, &exists, &bytes);
    if (exists && bytes <= max_json_bytes)
        *status = tally_file_read(path, max_json_bytes, &text, &n);
    return text && strstr(text, first) && strstr(text, second);
}

/* A host with its own disk, or a damaged checkpoint, may have only some of the files. */
bool location_is_checkpoint(const char *path, tally_status *status)
{
    return has_text(path, "manifest.json", "\"xxh3\": \"", "\n  \"step\": ", status);
}

/* The manifest of a run may be damaged or missing. */
bool location_is_run(const char *path, tally_status *status)
{
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count = 0;

    if (location_is_checkpoint(path, status)) return false;
    if (has_text(path, "manifest.json", "\"tally run ", "", status)) return true;
    if (!contains(path, "checkpoints/", status)) return false;
    if (contains(path, "lock", status) || *status) return true;
    *status = tally_checkpoint_list(path, &steps, &count);
    return count > 0;
}

/* Whether the end of the path matches the pattern.  folder <- what precedes it, and name <- that end. */
static bool split(const char *path, const char *pattern, char *folder, char *name)
{
    if (tally_path(folder, "%s", path)) return false;
    for (size_t n = strlen(folder); n > 1 && folder[n - 1] == '/';)
        folder[--n] = '\0';
    for (char *at = folder + strlen(folder); at-- > folder;) {
        if ((at > folder && at[-1] != '/') || fnmatch(pattern, at, FNM_PATHNAME) != 0)
            continue;
        memcpy(name, at, strlen(at) + 1);
        if (at == folder) return tally_path(folder, ".") == TALLY_OK;
        at[at - 1 == folder ? 0 : -1] = '\0';
        return true;
    }
    return false;
}

/* The path as it is written comes first, because RUN/checkpoints may be a link to another disk. */
static bool is_in_run(const char *path, const char *pattern, char *run, char *name,
                      tally_status *status)
{
    char real[TALLY_PATH_MOST];

    return (split(path, pattern, run, name) && location_is_run(run, status)) ||
           (realpath(path, real) && split(real, pattern, run, name) &&
            location_is_run(run, status));
}

bool location_find_run(const char *path, char run[TALLY_PATH_MOST],
                       char name[TALLY_PATH_MOST], tally_status *status)
{
    return !location_is_run(path, status) &&
           (is_in_run(path, "best", run, name, status) ||
            (is_in_run(path, "checkpoints/step-[0-9]*", run, name, status) &&
             !strchr(name, '.')));
}

/* Under --elastic, a host may have received only some files of best/. */
bool location_has_foreign_best(const char *run, tally_status *status)
{
    return contains(run, "best", status) && !contains(run, "best/score.json", status) &&
           !contains(run, "best/state.safetensors", status) &&
           !contains(run, "elastic.json", status);
}

static bool has_model_weights(const char *path, tally_status *status)
{
    return contains(path, "model.safetensors", status) ||
           contains(path, "model.safetensors.index.json", status) ||
           contains(path, "pytorch_model.bin", status);
}

bool location_has_foreign_model(const char *run, tally_status *status)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/model", run) == TALLY_OK &&
           (has_model_weights(path, status) ||
            contains(path, "adapter_model.safetensors", status) ||
            contains(path, "manifest.json", status));
}

/* NULL if a run may write into the folder. */
static const char *find_obstacle(const char *path, tally_status *status)
{
    char run[TALLY_PATH_MOST], name[TALLY_PATH_MOST];

    if (location_is_run(path, status)) return NULL;
    if (location_is_checkpoint(path, status)) return "is a checkpoint";
    if (location_find_run(path, run, name, status) ||
        is_in_run(path, "checkpoints", run, name, status))
        return "is reserved for the checkpoints of a run";
    if (contains(path, "manifest.json", status))
        return "has a manifest.json that describes no run";
    /* With a manifest.json, the folder would no longer be read as a model. */
    if (contains(path, "adapter_model.safetensors", status) ||
        ((has_text(path, "config.json", "\"model_type\"", "", status) ||
          has_text(path, "config.json", "\"architecture", "", status)) &&
         has_model_weights(path, status)))
        return "holds a published model";
    return NULL;
}

tally_status location_check_folder(const char *path)
{
    tally_status status = TALLY_OK;
    const char *obstacle = find_obstacle(path, &status);

    if (!obstacle || status) return status;
    return TALLY_FAIL(FILE, "%s %s; nothing was written: choose another --output", path,
                      obstacle);
}
