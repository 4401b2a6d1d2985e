/* location.c — what a path on the command line names, and whether a command may write there. */

#include "run/checkpoint/rewind/location.h"

#include "base/allocation.h"
#include "run/checkpoint/checkpoint.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

static const size_t max_json_bytes = (size_t)64 << 20;

static bool contains(const char *folder, const char *name)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/%s", folder, name) == TALLY_OK &&
           tally_file_exists(path);
}

static bool has_text(const char *folder, const char *name, const char *words)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n;

    return contains(folder, name) &&
           tally_path(path, "%s/%s", folder, name) == TALLY_OK &&
           tally_file_read(path, max_json_bytes, &text, &n) == TALLY_OK &&
           strstr(text, words);
}

/* A host with its own disk, or a damaged checkpoint, may have only some of the files. */
bool location_is_checkpoint(const char *path)
{
    return has_text(path, "manifest.json", "\"xxh3\": \"") &&
           has_text(path, "manifest.json", "\n  \"step\": ");
}

/* The manifest of a run may be damaged or missing. */
bool location_is_run(const char *path)
{
    TALLY_SCOPED uint64_t *steps = NULL;
    size_t count = 0;

    if (location_is_checkpoint(path)) return false;
    return (contains(path, "checkpoints") && contains(path, "lock")) ||
           has_text(path, "manifest.json", "\"tally run ") ||
           (tally_checkpoint_list(path, &steps, &count) == TALLY_OK && count > 0);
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
static bool is_in_run(const char *path, const char *pattern, char *run, char *name)
{
    char real[TALLY_PATH_MOST];

    return (split(path, pattern, run, name) && location_is_run(run)) ||
           (realpath(path, real) && split(real, pattern, run, name) &&
            location_is_run(run));
}

bool location_find_run(const char *path, char run[TALLY_PATH_MOST],
                       char name[TALLY_PATH_MOST])
{
    return !location_is_run(path) &&
           (is_in_run(path, "best", run, name) ||
            (is_in_run(path, "checkpoints/step-[0-9]*", run, name) &&
             !strchr(name, '.')));
}

/* Under --elastic, a host may have received only some files of best/. */
bool location_has_foreign_best(const char *run)
{
    return contains(run, "best") && !contains(run, "best/score.json") &&
           !contains(run, "best/state.safetensors") && !contains(run, "elastic.json");
}

static bool has_model_weights(const char *path)
{
    return contains(path, "model.safetensors") ||
           contains(path, "model.safetensors.index.json") ||
           contains(path, "pytorch_model.bin");
}

bool location_has_foreign_model(const char *run)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/model", run) == TALLY_OK &&
           (has_model_weights(path) || contains(path, "adapter_model.safetensors") ||
            contains(path, "manifest.json"));
}

/* NULL if a run may write into the folder. */
static const char *find_obstacle(const char *path)
{
    char run[TALLY_PATH_MOST], name[TALLY_PATH_MOST];

    if (location_is_run(path)) return NULL;
    if (location_is_checkpoint(path)) return "is a checkpoint";
    if (location_find_run(path, run, name) || is_in_run(path, "checkpoints", run, name))
        return "is reserved for the checkpoints of a run";
    if (contains(path, "manifest.json"))
        return "has a manifest.json that describes no run";
    /* With a manifest.json, the folder would no longer be read as a model. */
    if (contains(path, "adapter_model.safetensors") ||
        ((has_text(path, "config.json", "\"model_type\"") ||
          has_text(path, "config.json", "\"architecture")) &&
         has_model_weights(path)))
        return "holds a published model";
    return NULL;
}

tally_status location_check_folder(const char *path)
{
    const char *obstacle = find_obstacle(path);

    if (!obstacle) return TALLY_OK;
    return TALLY_FAIL(FILE, "%s %s; nothing was written: choose another --output", path,
                      obstacle);
}

static bool is_needed(const char *folder, const char *name)
{
    static const char *const of_run[] = {"manifest.json", "metrics.jsonl",
                                         "elastic.json", "reference.safetensors",
                                         "lock"};
    TALLY_SCOPED_MANIFEST m = {0};

    if (location_is_checkpoint(folder))
        return strcmp(name, "manifest.json") == 0 || strcmp(name, "score.json") == 0 ||
               (tally_manifest_read(&m, folder) == TALLY_OK &&
                tally_manifest_find(&m, name));
    for (size_t i = 0; i < sizeof of_run / sizeof *of_run; i++)
        if (strcmp(name, of_run[i]) == 0) return location_is_run(folder);
    return false;
}

tally_status location_check_file(const char *path)
{
    char real[TALLY_PATH_MOST], folder[TALLY_PATH_MOST], name[TALLY_PATH_MOST];

    if (!path || !realpath(path, real) || !split(real, "*", folder, name) ||
        !is_needed(folder, name))
        return TALLY_OK;
    return TALLY_FAIL(FILE, "cannot write %s: the run %s needs that file", path,
                      folder);
}
