/* listing.c — lists the data files in a folder, or those that match a pattern. */

#include "data/rows/listing.h"

#include "base/file.h"
#include "data/files/results.h"
#include "data/io/file.h"
#include "data/io/file_name.h"
#include "data/io/stream.h"
#include "data/rows/arrow.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { DEPTH_MAX = 16, FILES_MAX = 1000000 };

static const char shards[] =
    ".jsonl .ndjson .json .parquet .pq .arrow .feather .csv .tsv",
                  texts[] = ".txt .text .md",
                  images[] = ".png .jpg .jpeg .bmp .tif .tiff .webp .gif";

bool tally_file_is_arrow(const char *path)
{
    char head[6] = "";

    return tally_peek(path, 0, head, sizeof head) == sizeof head &&
           (memcmp(head, "PAR1\x15", 5) == 0 || memcmp(head, "ARROW1", 6) == 0 ||
            memcmp(head, "\xff\xff\xff\xff", 4) == 0 ||
            memcmp(head, TALLY_COLUMN_FILE_MAGIC, 6) == 0);
}

/* ---- a folder ---- */

void tally_listing_close(tally_listing *l)
{
    tally_file_list_close(&l->shards);
    tally_file_list_close(&l->texts);
    tally_file_list_close(&l->hidden);
    tally_file_list_close(&l->empty);
    tally_file_list_close(&l->others);
}

/* Hidden, or a description of the data.  state.jsonl, license_plates.csv and the folder licenses/ are data. */
static bool is_skipped(const char *name)
{
    static const char names[] =
        "@(.*|readme.*|license?(.*)|license*.@(txt|text|md)|dataset_info*|dataset_dict.json*|state.json!(l*)|cache-*.arrow)";

    if (strncmp(name, "__", 2) == 0) return !strchr(name, '=');
    return fnmatch(names, name, FNM_EXTMATCH | FNM_CASEFOLD) == 0 ||
           fnmatch("LICENSE*([!.])", name, FNM_EXTMATCH) == 0;
}

/* As in Spark, a name that starts with _ is not data, unless it is a partition. */
static bool is_hidden(const char *path)
{
    for (; *path; path += strcspn(path, "/")) {
        path += strspn(path, "/");
        if (*path == '_' && path[strcspn(path, "=/")] != '=') return true;
    }
    return false;
}

/* Whether a.csv lies beside a.csv.gzip. */
static bool has_unpacked_copy(const char *path)
{
    char copy[TALLY_PATH_MOST];

    snprintf(copy, sizeof copy, "%.*s", (int)(strrchr(path, '.') - path), path);
    return tally_file_exists(copy);
}

/* Hive, Trino and Athena write Parquet files without an extension. */
static bool is_shard(const tally_listing *l, const char *path, const char *name)
{
    const bool is_rare = tally_name_ends_in(name, TALLY_RARE_PARQUET_EXTENSIONS);

    if ((is_rare || tally_name_ends_in(name, tally_codec_extensions)) &&
        has_unpacked_copy(path))
        return false;
    if (is_rare) return !l->extensions || strstr(l->extensions, ".parquet");
    if (l->extensions) return tally_name_is_of(name, l->extensions);
    return tally_name_is_of(name, shards) ||
           (*name != '_' && !strchr(name, '.') && tally_file_is_arrow(path));
}

/* Spark also compresses parts without rows. */
static bool is_empty(const char *path, off_t size)
{
    enum { HEADER_BYTES_MAX = 128 };

    TALLY_SCOPED_STREAM s = {0};

    return size == 0 ||
           (size <= HEADER_BYTES_MAX && tally_name_is_compressed(path) &&
            tally_stream_open(&s, path, (tally_encoding){.any_bytes = true}) ==
                TALLY_OK &&
            s.ended && s.used == 0);
}

/* Spark writes _SUCCESS when all parts are complete.  Only a text has 0 bytes if it has no rows. */
static bool may_be_empty(const char *path)
{
    const char *name = strrchr(path, '/');
    char marker[TALLY_PATH_MOST];

    snprintf(marker, sizeof marker, "%.*s/_SUCCESS", (int)(name - path), path);
    return !tally_name_is_of(name + 1, ".parquet .pq .arrow .feather .tar") &&
           tally_file_exists(marker);
}

/* A pass of its own, so that a folder with too many files is refused by their names alone. */
static tally_status move_empty(tally_file_list *from, tally_file_list *to)
{
    for (size_t i = from->count; i-- > 0;) {
        char *path = from->path[i];
        struct stat facts;

        if (stat(path, &facts) != 0)
            return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
        if (!is_empty(path, facts.st_size)) continue;
        if (!may_be_empty(path)) TALLY_TRY(tally_file_list_add(to, path));
        from->path[i] = from->path[--from->count];
        free(path);
    }
    return TALLY_OK;
}

static tally_status check_count(size_t files, const char *data, size_t length)
{
    if (files <= FILES_MAX) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT, "%.*s exceeds the limit of %d data files; merge them into larger ones",
        (int)length, data, FILES_MAX);
}

static tally_status list_folder(tally_listing *l, const char *folder, size_t root,
                                int depth);

/* root: the length of the path of the top folder.  is_file: it is known to be a regular file. */
static tally_status list_entry(tally_listing *l, const char *folder, const char *name,
                               bool is_file, size_t root, int depth)
{
    char path[TALLY_PATH_MOST];
    struct stat facts;

    TALLY_TRY(tally_path(path, "%s%s%s", folder,
                         folder[strlen(folder) - 1] == '/' ? "" : "/", name));
    if (!is_file && stat(path, &facts) == 0 && S_ISDIR(facts.st_mode))
        return tally_folder_has_results(path) ? TALLY_OK
                                              : list_folder(l, path, root, depth + 1);
    tally_file_list *to = is_shard(l, path, name)                           ? &l->shards
                          : !l->extensions && tally_name_is_of(name, texts) ? &l->texts
                                                                            : NULL;

    l->has_image |= tally_name_ends_in(name, images);
    if (!to)
        return l->is_probe || is_hidden(path + root)
                   ? TALLY_OK
                   : tally_file_list_add(&l->others, path);
    if (to == &l->shards && is_hidden(path + root)) to = &l->hidden;
    TALLY_TRY(check_count(l->shards.count + l->texts.count + l->hidden.count + 1, path,
                          root));
    return tally_file_list_add(to, path);
}

static tally_status list_folder(tally_listing *l, const char *folder, size_t root,
                                int depth)
{
    json_auto_t *current = NULL;
    tally_status status = TALLY_OK;

    if (depth > DEPTH_MAX)
        return TALLY_FAIL(FILE, "%s is more than %d folders deep", folder, DEPTH_MAX);
    if (!l->is_probe && !is_hidden(folder + root))
        TALLY_TRY(tally_table_log_read(folder, depth == 0, &current));
    for (size_t i = 0; i < json_array_size(current); i++)
        TALLY_TRY(list_entry(l, folder, json_string_value(json_array_get(current, i)),
                             false, root, depth));
    if (current) return TALLY_OK;
    const bool has_results = depth == 0 && tally_folder_has_results(folder);
    DIR *entries = opendir(folder);

    if (!entries)
        return TALLY_FAIL(FILE, "cannot open %s: %s", folder, strerror(errno));
    for (const struct dirent *e;
         !status && !(l->is_probe && l->has_image) && (e = readdir(entries)) != NULL;)
        if (!is_skipped(e->d_name) &&
            !(has_results && tally_name_is_of_results(e->d_name)))
            status = list_entry(l, folder, e->d_name, e->d_type == DT_REG, root, depth);
    closedir(entries);
    return status;
}

tally_status tally_listing_read(tally_listing *l, const char *folder)
{
    l->texts.are_documents = true;
    TALLY_TRY(list_folder(l, folder, strlen(folder), 0));
    TALLY_TRY(move_empty(&l->shards, &l->empty));
    TALLY_TRY(move_empty(&l->texts, &l->others));
    TALLY_TRY(move_empty(&l->hidden, &l->others));
    bool has_only_hidden = l->shards.count == 0;

    for (size_t i = 0; i < l->hidden.count; i++)
        has_only_hidden &= !strstr(l->hidden.path[i] + strlen(folder), "_temporary/");
    if (has_only_hidden) { /* such as train/_annotations.csv */
        l->shards = l->hidden;
        l->hidden = (tally_file_list){0};
    }
    tally_file_list_sort(&l->shards);
    tally_file_list_sort(&l->texts);
    tally_file_list_sort(&l->hidden);
    tally_file_list_sort(&l->empty);
    return TALLY_OK;
}

tally_status tally_folder_check_count(const char *path)
{
    TALLY_SCOPED_LISTING l = {.is_probe = true};
    const tally_status status = list_folder(&l, path, strlen(path), 0);

    /* Texts may be the labels of images that have not been reached yet. */
    if (status == TALLY_FORMAT && l.shards.count > l.texts.count) return status;
    tally_error_clear();
    return TALLY_OK;
}

bool tally_folder_has_examples(const char *path, bool is_table)
{
    TALLY_SCOPED_LISTING l = {.is_probe = true};

    if (tally_listing_read(&l, path) != TALLY_OK) tally_error_clear();
    for (size_t i = 0; !l.has_image && i < l.shards.count; i++) {
        const char *name = strrchr(l.shards.path[i], '/');

        if (tally_name_is_of(name, ".json")
                ? strpbrk(name, "0123456789") != NULL
                : is_table || !tally_name_is_of(name, ".csv .tsv"))
            return true;
    }
    return !l.has_image && !l.shards.count && l.hidden.count;
}

bool tally_folder_has_parts(const char *path, const char *extensions)
{
    TALLY_SCOPED_LISTING l = {extensions, .is_probe = true};

    if (tally_listing_read(&l, path) != TALLY_OK) tally_error_clear();
    return !l.has_image && l.shards.count;
}

/* ---- a pattern ---- */

/* What Spark leaves beside its parts, such as _SUCCESS. */
static bool is_bookkeeping(const char *path, const char *pattern)
{
    const char *name = basename(path);

    return (*name == '_' && !strchr(name, '.')) ||
           (strstr(path, "/_temporary/") && !strstr(pattern, "_temporary"));
}

tally_status tally_file_list_match(tally_file_list *l, const char *pattern)
{
    glob_t matches = {0};
    tally_status status = TALLY_OK;

    if (glob(pattern, GLOB_NOSORT, NULL, &matches) == GLOB_NOSPACE)
        status = TALLY_FAIL(MEMORY, "no memory to list %s", pattern);
    if (!status) status = check_count(matches.gl_pathc, pattern, strlen(pattern));
    l->are_documents = true;
    for (size_t i = 0; !status && i < matches.gl_pathc; i++) {
        if (is_bookkeeping(matches.gl_pathv[i], pattern)) continue;
        l->are_documents &= tally_name_is_of(matches.gl_pathv[i], texts);
        status = tally_file_list_add(l, matches.gl_pathv[i]);
    }
    globfree(&matches);
    tally_file_list_sort(l);
    return status || l->count ? status
                              : TALLY_FAIL(FILE, "no file matches %s", pattern);
}
