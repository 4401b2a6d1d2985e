/* table_log.c — table formats in which a log says which files are current.
 *
 * Their folders also hold deleted and uncommitted rows.  The current snapshot of Iceberg is known
 * only to its catalog, and Hudi and Paimon merge files when they are read. */

#include "base/file.h"
#include "data/python/python.h"
#include "data/rows/listing.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char advice[] = "export its rows to plain Parquet files";

static const struct {
    const char *folder, *file, *name;
} unsupported[] = {
    {"metadata",        "*.metadata.json*", "an Iceberg table"            },
    {".hoodie",         "*",                "a Hudi table"                },
    {"snapshot",        "snapshot-[0-9]*",  "a Paimon table"              },
    {"_spark_metadata", "[0-9]*",           "the output of a Spark stream"},
};

static bool has_log(const char *table, const char *folder, const char *pattern)
{
    char path[TALLY_PATH_MOST];
    DIR *entries = tally_path(path, "%s/%s", table, folder) ? NULL : opendir(path);
    bool found = false;

    if (!entries) return false;
    for (const struct dirent *e; !found && (e = readdir(entries)) != NULL;)
        found = fnmatch(pattern, e->d_name, 0) == 0;
    closedir(entries);
    return found;
}

/* inside: the subfolder whose files are wanted, or "". */
static tally_status read_log(const char *table, const char *inside, json_t **files)
{
    __attribute__((cleanup(tally_python_close))) tally_python python = {0};
    json_auto_t *reply = NULL;
    char purpose[400];

    if (!has_log(table, "_delta_log", "*")) {
        for (size_t i = 0; i < sizeof unsupported / sizeof *unsupported; i++)
            if (has_log(table, unsupported[i].folder, unsupported[i].file))
                return TALLY_FAIL(
                    UNSUPPORTED,
                    "%s is %s, whose files may hold deleted or uncommitted rows; %s",
                    table, unsupported[i].name, advice);
        return TALLY_OK;
    }
    snprintf(purpose, sizeof purpose, "%.300s is a Delta table, which", table);
    TALLY_TRY(tally_python_open(&python, &tally_script_delta, purpose));
    if (tally_python_call(&python,
                          json_pack("{s:s, s:s}", "folder", table, "inside", inside),
                          &reply))
        return TALLY_FAIL(UNSUPPORTED, "cannot read the Delta table %s: %s; %s", table,
                          tally_error_sentence(), advice);
    *files = json_incref(json_object_get(reply, "files"));
    return TALLY_OK;
}

tally_status tally_table_log_read(const char *folder, bool is_top, json_t **files)
{
    char path[TALLY_PATH_MOST], table[TALLY_PATH_MOST];

    *files = NULL;
    TALLY_TRY(read_log(folder, "", files));
    if (!is_top || !realpath(folder, path)) return TALLY_OK;
    snprintf(table, sizeof table, "%s", path);
    for (char *name; !*files && (name = strrchr(table, '/')) != NULL &&
                     (strchr(name, '=') || strcmp(name, "/data") == 0);) {
        *name = '\0';
        TALLY_TRY(read_log(table, path + strlen(table) + 1, files));
    }
    return TALLY_OK;
}
