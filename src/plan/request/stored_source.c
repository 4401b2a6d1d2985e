/* stored_source.c — the data source of a stored run, after its files or the run's folder have moved.
 *
 *     --data PATH with     the source                                  its keys
 *     --resume             the stored one                              all
 *     eval                 that of moved files, or of a table or graph those of moved files
 *     --init-from          likewise                                    those of plan/request/inheritance.c
 *
 * A model of texts or images may get other data from another source, which data/detect.c then finds. */

#include "plan/request/stored_source.h"

#include "base/declaration.h"
#include "base/mirror.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/files/digest.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/tabular/table.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define MAIN_KEYS     "train file dir"
#define HELD_OUT_KEYS "test validation test_labels validation_labels"
/* Like the held-out keys, these may also hold a word or a number. */
#define COMPANION_KEYS "labels edges split"
/* They say how texts and images are read, and not which of them are scored. */
static const char format_keys[] =
    "separator quotes columns ignore text label target dtype nested coarse";

static tally_substring whole(const char *text)
{
    return (tally_substring){text, strlen(text)};
}

static bool provides(const char *spec, const char *capability)
{
    return tally_spec_provides(&tally_source_family, spec, capability);
}

/* ---- specs ---- */

bool stored_spec_value(const char *spec, const char *key, char value[TALLY_PATH_MOST])
{
    const tally_substring found = tally_spec_value(NULL, spec, key);

    snprintf(value, TALLY_PATH_MOST, "%.*s", (int)found.length,
             found.at ? found.at : "");
    return *value;
}

/* Returns the key that names the training data, or NULL. */
static const char *read_main_path(const char *spec, char path[TALLY_PATH_MOST])
{
    const tally_about *source = tally_spec_member(&tally_source_family, spec);

    for (const tally_option *o = source ? source->options : NULL; o && o->name; o++)
        if (o->kind == TALLY_TEXT && tally_config_field_is_of(o->name, MAIN_KEYS) &&
            stored_spec_value(spec, o->name, path))
            return o->name;
    return NULL;
}

static tally_status add_pair(char spec[TALLY_SPEC_MOST], const char *key,
                             const char *value)
{
    const bool is_quoted = strchr(value, ',') || *value == '(';

    if (tally_text_append(spec, TALLY_SPEC_MOST, &(size_t){strlen(spec)}, "%c%s=%s%s%s",
                          strchr(spec, ':') ? ',' : ':', key, is_quoted ? "(" : "",
                          value, is_quoted ? ")" : ""))
        return TALLY_OK;
    return TALLY_FAIL(OPTION, "--data is too long with the path %.64s...", value);
}

/* ---- paths ---- */

/* A stored path may be another user's, or no path at all.  Any other error sets *status. */
static bool look(const char *path, struct stat *info, tally_status *status)
{
    char mirrored[TALLY_PATH_MOST];

    if (stat(tally_mirror_path(path, mirrored), info) == 0) return true;
    if (errno != ENOENT && errno != ENOTDIR && errno != EACCES && errno != EPERM &&
        errno != ELOOP && errno != ENAMETOOLONG)
        *status = TALLY_FAIL(FILE, "cannot stat %s: %s", path, strerror(errno));
    return false;
}

static bool exists(const char *path, tally_status *status)
{
    return look(path, &(struct stat){0}, status);
}

static bool is_folder(const char *path, tally_status *status)
{
    struct stat info;

    return look(path, &info, status) && S_ISDIR(info.st_mode);
}

static bool is_same_file(const char *a, const char *b, tally_status *status)
{
    struct stat x, y;

    return look(a, &x, status) && look(b, &y, status) && x.st_dev == y.st_dev &&
           x.st_ino == y.st_ino;
}

static tally_substring last_name(const char *path)
{
    size_t end = strlen(path);

    while (end > 0 && path[end - 1] == '/')
        end--;
    const char *slash = memrchr(path, '/', end), *name = slash ? slash + 1 : path;

    return (tally_substring){name, (size_t)(path + end - name)};
}

static bool has_same_name(const char *a, const char *b)
{
    const tally_substring x = last_name(a), y = last_name(b);

    return x.length == y.length && memcmp(x.at, y.at, x.length) == 0;
}

/* If `value` lies in the folder `from`, and the folder `to` has such a file, replaces it by that.  An empty
 * folder is the working directory. */
static bool rebase(char value[TALLY_PATH_MOST], tally_substring from,
                   tally_substring to, tally_status *status)
{
    char moved[TALLY_PATH_MOST] = "";
    const char *rest = value + from.length;

    if (strncmp(value, from.at, from.length) != 0 ||
        (from.length ? rest[-1] != '/' && *rest != '/' : *value == '/') ||
        !tally_text_append(moved, sizeof moved, &(size_t){0}, "%.*s%s%s",
                           (int)to.length, to.at,
                           to.length && to.at[to.length - 1] != '/' ? "/" : "",
                           rest + strspn(rest, "/")) ||
        !exists(moved, status))
        return false;
    memcpy(value, moved, sizeof moved);
    return true;
}

static tally_substring parent_of(const char *path)
{
    return (tally_substring){path, (size_t)(last_name(path).at - path)};
}

/* ---- data that has moved ---- */

/* Arrays of the same shape have the same size, so the contents decide. */
static bool is_copy(const char *a, const char *b, uint64_t size)
{
    enum { COMPARED_BYTES = 1 << 20 };

    char mirrored[TALLY_PATH_MOST];
    const uint64_t digest =
        tally_file_digest(tally_mirror_path(a, mirrored), size, COMPARED_BYTES);

    return digest ==
           tally_file_digest(tally_mirror_path(b, mirrored), size, COMPARED_BYTES);
}

/* Whether the source reads a table, a graph or arrays, as opposed to texts or image files. */
static bool has_rows(const char *stored)
{
    return provides(stored, "tabular") || provides(stored, "graph_nodes") ||
           provides(stored, "shaped_arrays");
}

/* A model is often used where its training data is absent, so another name means other data.  Only
 * the folder of a table or a graph may have been renamed. */
bool stored_source_has_moved(const char *stored, const char *path, tally_status *status)
{
    char earlier[TALLY_PATH_MOST];
    struct stat before, now;

    if (!read_main_path(stored, earlier) || !look(path, &now, status)) return false;
    if (!look(earlier, &before, status))
        return has_same_name(earlier, path) ||
               (S_ISDIR(now.st_mode) && has_rows(stored));
    return is_same_file(earlier, path, status) ||
           (S_ISREG(now.st_mode) && now.st_size == before.st_size &&
            is_copy(earlier, path, (uint64_t)now.st_size));
}

bool stored_source_has_same_training(const char *stored, const char *spec,
                                     tally_status *status)
{
    char earlier[TALLY_PATH_MOST], path[TALLY_PATH_MOST];

    return tally_spec_member(&tally_source_family, stored) ==
               tally_spec_member(&tally_source_family, spec) &&
           read_main_path(stored, earlier) && read_main_path(spec, path) &&
           (exists(earlier, status) ? stored_source_has_moved(stored, path, status)
                                    : has_same_name(earlier, path));
}

bool stored_source_has_files(const char *spec)
{
    char path[TALLY_PATH_MOST];

    return read_main_path(spec, path) != NULL;
}

bool stored_source_is_text(const char *spec)
{
    return provides(spec, "tokens") && !provides(spec, "sequences") &&
           !provides(spec, "token_files") && !provides(spec, "labeled_texts");
}

uint64_t stored_source_file_bytes(const char *spec, tally_status *status)
{
    char path[TALLY_PATH_MOST];
    struct stat info;

    return read_main_path(spec, path) && look(path, &info, status) &&
                   S_ISREG(info.st_mode)
               ? (uint64_t)info.st_size
               : 0;
}

/* A folder or an archive of arrays may have several splits. */
tally_status stored_source_check_validation(const char *spec)
{
    char training[TALLY_PATH_MOST], path[TALLY_PATH_MOST];
    tally_status status = TALLY_OK;

    if (!stored_spec_value(spec, "validation", path) ||
        !read_main_path(spec, training) || tally_name_is_of(path, ".npz") ||
        is_folder(path, &status) || !is_same_file(training, path, &status))
        return status;
    return TALLY_FAIL(
        OPTION,
        "--validation-data %s is the training data; name other samples, or hold some out with --validate 0.1",
        path);
}

/* The name of a folder says nothing about its format. */
bool stored_source_reads(const settings *s, const char *path, bool has_hint,
                         tally_status *status)
{
    const char *stored = tally_settings_stored(s, "data");
    char earlier[TALLY_PATH_MOST];

    if (!stored || !read_main_path(stored, earlier)) return false;
    if (s->resume.is_resumed || provides(stored, "graph_nodes")) return true;
    if (provides(stored, "tabular") && !has_hint)
        return !tally_name_is_of(path, provides(stored, "csv_columns")
                                           ? TALLY_LIBSVM_EXTENSIONS
                                           : ".csv .tsv .npy .npz") ||
               stored_source_has_moved(stored, path, status);
    return is_folder(path, status) ? is_same_file(earlier, path, status)
                                   : stored_source_has_moved(stored, path, status);
}

/* An evaluation has no flags to store. */
static bool starts_run(const settings *s)
{
    return s->flags && !s->resume.is_resumed;
}

/* Whether a key holds for the moved data; a file that has moved with it gets its new path.  An evaluation
 * scores the texts and images that it is given, and not those that the run has held out. */
static bool keeps(const settings *s, const char *key, char value[TALLY_PATH_MOST],
                  const char *earlier, const char *path, tally_status *status)
{
    const char *stored = tally_settings_stored(s, "data");
    const bool is_held_out = tally_config_field_is_of(key, HELD_OUT_KEYS),
               is_number = tally_text_real(value, &(double){0}),
               is_file =
                   (is_held_out || tally_config_field_is_of(key, COMPANION_KEYS)) &&
                   !is_number;
    const bool is_found =
        is_file &&
        (exists(value, status) || rebase(value, whole(earlier), whole(path), status) ||
         rebase(value, parent_of(earlier), parent_of(path), status));

    if (s->resume.is_resumed) return true;
    /* A file with the name of one that is gone may have been saved again. */
    if (strstr(key, "encoding")) return !starts_run(s) && exists(earlier, status);
    if (!has_rows(stored))
        return tally_config_field_is_of(key, format_keys) ||
               (is_same_file(earlier, path, status) &&
                (is_held_out ? is_number : is_file));
    if (!is_file) return true;
    if (!is_held_out) return is_found || !strpbrk(value, "./");
    return is_found && has_same_name(earlier, path) && !starts_run(s);
}

/* A new run takes the stored keys only if the path alone cannot be read. */
static bool lacks_companion(const settings *s, const char *path)
{
    const char *stored = tally_settings_stored(s, "data");
    char value[TALLY_PATH_MOST];

    if (provides(stored, "graph_nodes"))
        return stored_spec_value(stored, "edges", value) &&
               !tally_settings_winner(s, "data.edges");
    return tally_name_is_of(path, ".npy") &&
           stored_spec_value(stored, "labels", value) &&
           !tally_settings_winner(s, "data.labels");
}

tally_status stored_source_move(const settings *s, const char *path,
                                char spec[TALLY_SPEC_MOST])
{
    const char *stored = tally_settings_stored(s, "data");
    const tally_about *source = tally_spec_member(&tally_source_family, stored);
    char earlier[TALLY_PATH_MOST], value[TALLY_PATH_MOST];
    const char *main_key = read_main_path(stored, earlier);
    tally_status status = TALLY_OK;

    snprintf(spec, TALLY_SPEC_MOST, "%s", source->name);
    TALLY_TRY(add_pair(spec, main_key, path));
    if (!s->resume.is_resumed && ((starts_run(s) && !lacks_companion(s, path)) ||
                                  !stored_source_has_moved(stored, path, &status)))
        return status;
    for (const tally_option *o = source->options; o->name; o++)
        if (o->name != main_key && stored_spec_value(stored, o->name, value) &&
            keeps(s, o->name, value, earlier, path, &status))
            TALLY_TRY(add_pair(spec, o->name, value));
    return status;
}

/* ---- a run that has moved ---- */

/* out: where the run was.  A file may be spelled otherwise than that, so each end of a missing path is tried.
 * A path outside the run that gives an I/O error stays as it is, since the command may need no data. */
static bool find_in_run(char value[TALLY_PATH_MOST], const char *out, const char *run,
                        tally_status *status)
{
    tally_status outside = TALLY_OK;

    if (*out && !is_same_file(out, run, &outside) &&
        rebase(value, whole(out), whole(run), status))
        return true;
    outside = TALLY_OK;
    if (exists(value, &outside) || outside) return false;
    for (const char *end = value; end <= last_name(value).at; end++)
        if ((end == value || end[-1] == '/') && *end != '.' &&
            rebase(value, (tally_substring){value, (size_t)(end - value)}, whole(run),
                   status))
            return true;
    return false;
}

tally_status stored_source_find_in_run(json_t *description, const char *run)
{
    json_t *options = json_object_get(description, "options");
    const char *stored = tally_json_text_at(options, "data");
    const tally_about *source = tally_spec_member(&tally_source_family, stored);
    char spec[TALLY_SPEC_MOST], value[TALLY_PATH_MOST];
    bool has_moved = false;

    if (!source || !read_main_path(stored, value)) return TALLY_OK;
    tally_status status = TALLY_OK;

    snprintf(spec, sizeof spec, "%s", source->name);
    for (const tally_option *o = source->options; o->name; o++) {
        if (!stored_spec_value(stored, o->name, value)) continue;
        if (tally_config_field_is_of(o->name,
                                     MAIN_KEYS " " HELD_OUT_KEYS " " COMPANION_KEYS))
            has_moved |= find_in_run(value, tally_json_text_at(options, "out"),
                                     tally_mirror_original(run), &status);
        TALLY_TRY(status);
        TALLY_TRY(add_pair(spec, o->name, value));
    }
    if (!has_moved || json_object_set_new(options, "data", json_string(spec)) == 0)
        return TALLY_OK;
    return TALLY_FAIL(FORMAT, "the path %s is not UTF-8", run);
}
