/* stored_paths.c — the relative paths of a stored run, seen from another directory.
 *
 * The working directory comes first, since a project may have been copied with its data. */

#include "run/data/stored_paths.h"

#include "base/file.h"
#include "base/mirror.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "run/config/names.h"
#include "run/config/precedence.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* The keys that may hold a path; NULL: the option is one. */
static const struct path_keys {
    const char *option, *keys;
} path_keys[] = {
    {"data",    "train file dir test validation labels test_labels validation_labels"},
    {"data",    "edges split tokenizer bpe pretrained template templates"            },
    {"model",   "dir"                                                                },
    {"adapter", "init"                                                               },
    {"start",   NULL                                                                 },
};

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

    return key && tally_config_field_is_of(key, "labels split template") &&
           !memchr(value.at, '/', value.length) && stat(path, &info) == 0 &&
           S_ISDIR(info.st_mode);
}

static tally_status resolve(json_t *options, const char *directory, const char *option,
                            const char *key)
{
    const char *stored = tally_json_text_at(options, option);
    const tally_substring value = key ? tally_spec_value(NULL, stored, key)
                                      : (tally_substring){stored, strlen(stored)};
    char path[TALLY_PATH_MOST];

    if (!value.at || !find(directory, value, path) || is_name(key, value, path))
        return TALLY_OK;
    const bool needs_brackets = key && strchr(path, ',') && value.at[-1] != '(';
    json_t *spec = json_sprintf("%.*s%s%s%s%s", (int)(value.at - stored), stored,
                                needs_brackets ? "(" : "", path,
                                needs_brackets ? ")" : "", value.at + value.length);

    return json_object_set_new(options, option, spec) == 0
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory for the path %s", path);
}

tally_status stored_paths_resolve(json_t *description)
{
    const char *directory = tally_json_text_at(description, "directory");
    json_t *options = json_object_get(description, "options");
    char key[TALLY_FLAG_MOST];

    /* Private files are not those of another host. */
    if (!*directory || json_object_get(json_object_get(description, "files"), "hosts"))
        return TALLY_OK;
    for (size_t i = 0; i < sizeof path_keys / sizeof *path_keys; i++) {
        const struct path_keys *p = &path_keys[i];
        tally_substring keys = {p->keys, p->keys ? strlen(p->keys) : 0}, word;

        if (!p->keys) TALLY_TRY(resolve(options, directory, p->option, NULL));
        while (tally_substring_next(&keys, &word)) {
            snprintf(key, sizeof key, "%.*s", (int)word.length, word.at);
            TALLY_TRY(resolve(options, directory, p->option, key));
        }
    }
    return TALLY_OK;
}
