/* outputs.c — no output replaces an input. */

#include "run/checkpoint/rewind/outputs.h"

#include "base/system/directory.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "parallel/plugin/plugins.h"
#include "plan/resume/stored_paths.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/rewind/location.h"

#include <fnmatch.h>
#include <fts.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* Patterns of the names that are read in a folder. */
static const char
    model_files[] =
        "@(?(adapter_)model?(-*-of-*).safetensors*|?(*_)config.json|tokenizer*|vocab.*|merges.txt|"
        "*_tokens*.json|chat_template.*)",
    data_files[] =
        "*.@([ct]sv|?(nd)json?(l)|txt|text|md|parquet|pq|arrow|feather|np[yz]|tar|gz|zst)",
    array_files[] = "*-ubyte*";

static bool matches(const char *pattern, const char *name)
{
    return fnmatch(pattern, name, FNM_EXTMATCH) == 0;
}

static bool is_regular(const char *path)
{
    struct stat info;

    return path && stat(path, &info) == 0 && S_ISREG(info.st_mode);
}

static tally_status refuse(const char *output, const char *input)
{
    return TALLY_FAIL(FILE, "cannot write %s: the run reads %s; choose another name",
                      output, input);
}

/* ---- one path ---- */

static bool is_below(const char *output, const char *folder, const char *parts)
{
    char above[TALLY_PATH_MOST];

    for (const char *name = output; name; name = strchr(name + 1, '/')) {
        snprintf(above, sizeof above, "%.*s%s", (int)(name - output), output,
                 name == output ? "." : "/");
        if (matches(parts, name + (*name == '/')) && tally_is_same_file(above, folder))
            return true;
    }
    return false;
}

/* A folder may consist of links to files elsewhere.  One with a million images must not delay each output. */
static bool is_linked(const char *output, char *folder, const char *parts)
{
    enum { MAX_ENTRIES = 20000 };

    FTS *tree = fts_open((char *[]){folder, NULL}, FTS_LOGICAL | FTS_NOCHDIR, NULL);
    const FTSENT *entry;
    bool found = false;

    for (int i = 0; tree && !found && i < MAX_ENTRIES && (entry = fts_read(tree)); i++)
        found = entry->fts_info == FTS_F && entry->fts_level > 0 &&
                matches(parts, entry->fts_path + strlen(folder) +
                                   (entry->fts_path[strlen(folder)] == '/')) &&
                tally_is_same_file(output, entry->fts_path);
    if (tree) fts_close(tree);
    return found;
}

/* parts: the names that are read if the input is a folder. */
static bool is_read(const char *output, char *input, const char *parts)
{
    if (!tally_is_directory(input)) return tally_is_same_file(output, input);
    return is_below(output, input, parts) || is_linked(output, input, parts);
}

static tally_status check_path(const char *output, char *path, const char *parts)
{
    __attribute__((cleanup(globfree))) glob_t all = {0};
    bool found = is_read(output, path, parts);

    if (strpbrk(path, "*?[") && glob(path, GLOB_NOSORT, NULL, &all) == 0)
        for (size_t i = 0; !found && i < all.gl_pathc; i++)
            found = is_read(output, all.gl_pathv[i], parts);
    return found ? refuse(output, path) : TALLY_OK;
}

/* ---- values ---- */

bool outputs_has_option(const char *name)
{
    return matches("@(out|html|plots|trace|*.record)", name);
}

/* directory: where a relative path was meant, or "" for the working directory. */
static tally_status check_part(const char *output, const char *directory,
                               const char *text, size_t length)
{
    char path[2 * TALLY_PATH_MOST];

    if (*text == '/') directory = "";
    snprintf(path, sizeof path, "%s%s%.*s", directory, *directory ? "/" : "",
             (int)length, text);
    return tally_is_same_file(output, path) ? refuse(output, path) : TALLY_OK;
}

static tally_status check_value(const char *output, const char *directory,
                                const char *value)
{
    enum { RECORD = sizeof "record" - 1 };

    TALLY_TRY(check_part(output, directory, value, strlen(value)));
    for (const char *at = value; (at = strchr(at, '=')); at++) {
        const bool is_quoted = at[1] == '(';
        const char *text = at + 1 + is_quoted;

        if (at - value < RECORD || strncmp(at - RECORD, "record", RECORD) != 0)
            TALLY_TRY(check_part(output, directory, text,
                                 strcspn(text, is_quoted ? ")" : ",")));
    }
    return TALLY_OK;
}

tally_status outputs_check_value(const char *output, const char *value)
{
    return value && is_regular(output) ? check_value(output, "", value) : TALLY_OK;
}

/* ---- descriptions ---- */

static tally_status check_stored(const void *output, const char *option,
                                 const char *key, char *path)
{
    const bool is_data =
        strcmp(option, "data") == 0 && !matches("@(tokenizer|bpe|pretrained)", key);

    return check_path(output, path,
                      !is_data                  ? model_files
                      : strcmp(key, "dir") == 0 ? array_files
                                                : data_files);
}

/* The flags name what the options have lost, such as the file of a model's layers. */
static tally_status check_flags(const char *output, const json_t *description)
{
    const char *directory = tally_json_text_at(description, "directory"), *name;
    const json_t *plugins = json_object_get(description, "plugins");
    json_t *flags = json_object_get(description, "flags"), *value;

    json_object_foreach(flags, name, value)
    {
        if (json_is_string(value) && !outputs_has_option(name))
            TALLY_TRY(check_value(output, directory, json_string_value(value)));
    }
    for (size_t i = 0; i < json_array_size(plugins); i++)
        TALLY_TRY(check_value(output, directory,
                              tally_json_text_at(json_array_get(plugins, i), "path")));
    return TALLY_OK;
}

tally_status outputs_check_inputs(const char *output, const json_t *description)
{
    const plugin_file *plugin;

    if (!is_regular(output)) return TALLY_OK;
    for (size_t i = 0; (plugin = plugins_at(i)); i++)
        TALLY_TRY(check_value(output, "", plugin->path));
    TALLY_TRY(check_flags(output, description));
    return stored_paths_visit(description, check_stored, output);
}

tally_status outputs_check_option(const char *output, const char *option,
                                  const char *value)
{
    json_auto_t *d = json_pack("{s{ss*}}", "options", option, value);

    TALLY_TRY(outputs_check_value(output, value));
    return outputs_check(output, d);
}

/* ---- the files of runs ---- */

static bool is_needed(const char *folder, const char *name, tally_status *status)
{
    TALLY_SCOPED_MANIFEST m = {0};
    char above[TALLY_PATH_MOST];

    if (location_is_checkpoint(folder, status))
        return matches("@(manifest|score).json", name) ||
               tally_manifest_read(&m, folder) == TALLY_FILE ||
               tally_manifest_find(&m, name);
    if (matches("@(manifest|elastic|verdict|python-*|files-+([0-9])).json", name) ||
        matches("@(metrics.jsonl|reference.safetensors|shards.csv|samples.csv|lock)",
                name))
        return location_is_run(folder, status);
    if (matches("*/@(model|probes)", folder) && !tally_path(above, "%s/..", folder))
        return matches("*.@(json|txt|csv)", name) && location_is_run(above, status);
    return strcmp(name, "tune.json") == 0 && tally_exists_in(folder, "lock");
}

tally_status outputs_check(const char *output, const json_t *description)
{
    char folder[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;

    if (!is_regular(output) || !realpath(output, folder)) return TALLY_OK;
    /* Outputs are renamed into place, which would replace the system's link to a redirected stream. */
    if (matches("@(/dev/@(std*|fd/*)|/proc/*/fd/*)", output))
        return TALLY_FAIL(FILE, "cannot write %s: it is not a regular file", output);
    TALLY_TRY(outputs_check_inputs(output, description));
    /* No output has these formats, and a run does not record its run file or the modules of its plug-ins. */
    if (tally_name_ends_in(folder, ".ini .py .so .jinja"))
        return refuse(output, folder);
    char *name = strrchr(folder, '/');

    *name++ = '\0';
    if (!is_needed(*folder ? folder : "/", name, &status) || status) return status;
    return TALLY_FAIL(FILE, "cannot write %s: the run %s needs that file", output,
                      folder);
}
