/* stored_paths.c — the paths that a run reads: listed, and seen from another directory.
 *
 * The working directory comes first, since a project may have been copied with its data. */

#include "plan/resume/stored_paths.h"

#include "base/declaration.h"
#include "base/file.h"
#include "base/mirror.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "plan/request/settings.h"

#include <fnmatch.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The keys that may hold a path; "-": the option is one. */
static const struct path_keys {
    const char *option, *keys;
} path_keys[] = {
    {"data",    "train file dir test validation labels test_labels validation_labels"},
    {"data",    "edges split tokenizer bpe pretrained template templates"            },
    {"data",    "train_images train_labels test_images"                              },
    {"trainer", "replay"                                                             },
    {"mix",     "file"                                                               },
    {"model",   "dir path"                                                           },
    {"adapter", "init"                                                               },
    {"start",   "-"                                                                  },
};

/* Some keys also take a name or a number. */
static bool is_path(const char *key, tally_substring value)
{
    char text[TALLY_PATH_MOST];

    snprintf(text, sizeof text, "%.*s", (int)value.length, value.at);
    return !fnmatch("@(-|train|file|dir|path)", key, FNM_EXTMATCH) ||
           (strpbrk(text, "/.") && !tally_text_real(text, &(double){0}));
}

/* The values of path_keys in an option or a flag.  With only_certain, those that look like a path. */
static flag_paths find_paths(const char *name, const char *value, bool only_certain)
{
    const char *dot = strchr(name, '.');
    flag_paths found = {0};
    char key[TALLY_FLAG_MOST];

    for (size_t i = 0; i < sizeof path_keys / sizeof *path_keys; i++) {
        tally_substring keys = {path_keys[i].keys, strlen(path_keys[i].keys)}, word;

        while (tally_config_field_is_of(name, path_keys[i].option) &&
               tally_substring_next(&keys, &word)) {
            snprintf(key, sizeof key, "%.*s", (int)word.length, word.at);
            const bool is_whole = dot || *key == '-';
            const tally_substring path = is_whole
                                             ? (tally_substring){value, strlen(value)}
                                             : tally_spec_value(NULL, value, key);

            if (!path.length || (dot && strcmp(dot + 1, key) != 0) ||
                (only_certain && !is_path(key, path)) || found.count == FLAG_PATHS_MAX)
                continue;
            snprintf(found.at[found.count].key, sizeof key, "%s", is_whole ? "" : key);
            found.at[found.count++].value = path;
        }
    }
    return found;
}

/* ---- the paths in a description ---- */

void stored_paths_record(json_t *description)
{
    char directory[TALLY_PATH_MOST];

    if (getcwd(directory, sizeof directory))
        json_object_set_new(description, "directory",
                            json_string(tally_mirror_original(directory)));
}

static bool matches_file(const char *path)
{
    char mirrored[TALLY_PATH_MOST];
    glob_t found;

    path = tally_mirror_path(path, mirrored);
    if (tally_file_exists(path)) return true;
    if (!strpbrk(path, "*?[")) return false;
    const bool matches = glob(path, GLOB_NOSORT, NULL, &found) == 0;

    globfree(&found);
    return matches;
}

/* Such a key may also hold a number. */
static bool find(const char *directory, tally_substring value,
                 char path[TALLY_PATH_MOST])
{
    char relative[TALLY_PATH_MOST];

    snprintf(relative, sizeof relative, "%.*s", (int)value.length, value.at);
    *path = '\0';
    return *relative && *relative != '/' && !tally_text_real(relative, &(double){0}) &&
           !matches_file(relative) &&
           tally_text_append(path, TALLY_PATH_MOST, &(size_t){0}, "%s/%s", directory,
                             relative) &&
           matches_file(path);
}

/* These keys also take names, and a folder may well be called like the chat format llama3. */
static bool is_name(const char *key, tally_substring value, const char *path)
{
    struct stat info;

    return !fnmatch("@(labels|split|template)", key, FNM_EXTMATCH) &&
           !memchr(value.at, '/', value.length) && stat(path, &info) == 0 &&
           S_ISDIR(info.st_mode);
}

/* Resolving one path moves the others, so each is looked up in the present spec. */
static tally_status resolve(json_t *options, const char *directory, const char *option,
                            const char *key)
{
    const char *stored = tally_json_text_at(options, option);
    const tally_substring value = *key ? tally_spec_value(NULL, stored, key)
                                       : (tally_substring){stored, strlen(stored)};
    char path[TALLY_PATH_MOST];

    if (!find(directory, value, path) || is_name(key, value, path)) return TALLY_OK;
    const bool needs_brackets = *key && strchr(path, ',') && value.at[-1] != '(';
    json_t *spec = json_sprintf("%.*s%s%s%s%s", (int)(value.at - stored), stored,
                                needs_brackets ? "(" : "", path,
                                needs_brackets ? ")" : "", value.at + value.length);

    return json_object_set_new(options, option, spec) == 0
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for the path %s", path);
}

tally_status stored_paths_resolve(json_t *description)
{
    const char *directory = tally_json_text_at(description, "directory"), *option;
    json_t *options = json_object_get(description, "options"), *spec;

    /* Private files are not those of another host. */
    if (!*directory || json_object_get(json_object_get(description, "files"), "hosts"))
        return TALLY_OK;
    json_object_foreach(options, option, spec)
    {
        const flag_paths paths =
            find_paths(option, tally_json_text_at(options, option), false);

        for (size_t i = 0; i < paths.count; i++)
            TALLY_TRY(resolve(options, directory, option, paths.at[i].key));
    }
    return TALLY_OK;
}

tally_status stored_paths_visit(const json_t *description, stored_paths_visitor call,
                                const void *context)
{
    json_t *options = json_object_get(description, "options"), *spec;
    char path[TALLY_PATH_MOST];
    const char *option;

    json_object_foreach(options, option, spec)
    {
        const flag_paths paths =
            find_paths(option, tally_json_text_at(options, option), false);

        for (size_t i = 0; i < paths.count; i++) {
            const tally_substring value = paths.at[i].value;

            TALLY_TRY(tally_path(path, "%.*s", (int)value.length, value.at));
            if (!is_name(paths.at[i].key, value, path))
                TALLY_TRY(call(context, option, paths.at[i].key, path));
        }
    }
    return TALLY_OK;
}

/* ---- the paths in a flag ---- */

/* --data, --model and --adapter take a path in place of a spec. */
flag_paths stored_paths_of_flag(const char *name, const char *value)
{
    if (tally_config_field_is_of(name, "data model adapter") && !strchr(name, '.') &&
        !tally_spec_member(tally_settings_family(name), value))
        return (flag_paths){1, {{"", {value, strlen(value)}}}};
    return find_paths(name, value, true);
}

bool stored_paths_exist(const char *name, const char *value)
{
    const flag_paths paths = stored_paths_of_flag(name, value);
    char path[TALLY_PATH_MOST];

    for (size_t i = 0; i < paths.count; i++) {
        snprintf(path, sizeof path, "%.*s", (int)paths.at[i].value.length,
                 paths.at[i].value.at);
        if (!matches_file(path)) return false;
    }
    return true;
}

void stored_paths_omit(const char *name, const char *value, tally_strbuf *rest)
{
    const flag_paths paths = stored_paths_of_flag(name, value);

    for (const char *at = value; *at; at++) {
        bool is_omitted = false;

        for (size_t i = 0; i < paths.count; i++)
            is_omitted |= at >= paths.at[i].value.at &&
                          at < paths.at[i].value.at + paths.at[i].value.length;
        if (!is_omitted) tally_strbuf_add(rest, at, 1);
    }
}
