/* results.c — a run or a search that was saved inside a folder of data is not data. */

#include "data/files/results.h"

#include "base/file.h"
#include "data/io/file.h"

#include <fnmatch.h>
#include <string.h>

/* The format is the first key of both records. */
static bool has_format(const char *folder, const char *name, const char *format)
{
    char path[TALLY_PATH_MOST], head[64] = "";

    return !tally_path(path, "%s/%s", folder, name) &&
           tally_peek(path, 0, head, sizeof head - 1) && strstr(head, "\"format\"") &&
           strstr(head, format);
}

bool tally_folder_has_results(const char *folder)
{
    return has_format(folder, "manifest.json", "\"tally run ") ||
           has_format(folder, "tune.json", "\"tally tune");
}

bool tally_name_is_of_results(const char *name)
{
    return fnmatch(
               "@(@(manifest|verdict|elastic|tune|python-*|files-+([0-9])).json|metrics.jsonl|"
               "shards.csv|checkpoints|best|model|probes|tensorboard|abandoned-+([0-9]))",
               name, FNM_EXTMATCH) == 0;
}
