/* file_set.c — files and folders of this host that one rsync copies.
 *
 * A link on the way to a path is recreated in the mirror, so that realpath agrees on all hosts.
 * A link inside a copied folder is replaced by what it points to. */

#include "cli/sync/file_set.h"

#include "data/io/file_name.h"
#include "data/rows/files.h"

#include <errno.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool path_is_within(const char *path, const char *folder)
{
    const size_t n = strcmp(folder, "/") == 0 ? 0 : strlen(folder);

    return strncmp(path, folder, n) == 0 && (!path[n] || path[n] == '/');
}

static bool is_within_any(const char *path, const command_line *folders)
{
    for (size_t i = 0; i < folders->count; i++)
        if (path_is_within(path, folders->words[i])) return true;
    return false;
}

bool file_set_contains(const file_set *set, const char *real)
{
    return is_within_any(real, &set->paths) && !is_within_any(real, &set->excluded);
}

bool command_has_word(const command_line *list, const char *path)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->words[i], path) == 0) return true;
    return false;
}

tally_status file_set_add_parents(file_set *set, const char *path,
                                  char real[TALLY_PATH_MOST])
{
    char next[TALLY_PATH_MOST];
    struct stat info;

    if (!realpath(*path == '/' ? "/" : ".", real))
        return TALLY_FAIL(FILE, "the working directory no longer exists");
    while (*(path += strspn(path, "/"))) {
        const int n = (int)strcspn(path, "/");

        if (!command_has_word(&set->folders, real))
            command_add(&set->folders, "%s", real);
        TALLY_TRY(tally_path(next, "%s/%.*s", real[1] ? real : "", n, path));
        if (!realpath(next, real)) {
            if (n == 2 && strncmp(path, "..", 2) == 0)
                return TALLY_FAIL(FILE, "cannot open %s: %s", next, strerror(errno));
            TALLY_TRY(tally_path(real, "%s", next));
        } else if (lstat(next, &info) == 0 && S_ISLNK(info.st_mode) &&
                   !command_has_word(&set->links, next)) {
            command_add(&set->links, "%s", next);
            command_add(&set->links, "%s", real);
        }
        path += n;
    }
    TALLY_TRY(tally_arena_check(&set->links.memory, "the list of links"));
    return tally_arena_check(&set->folders.memory, "the list of folders");
}

tally_status file_set_add_empty(file_set *set, const char *path)
{
    char inside[TALLY_PATH_MOST], real[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(inside, "%s/.", path));
    return file_set_add_parents(set, inside, real);
}

static bool has_entry(const char *folder, const char *name)
{
    char path[TALLY_PATH_MOST];

    return !tally_path(path, "%s/%s", folder, name) && access(path, F_OK) == 0;
}

/* Python environments do not work in another place. */
static bool is_excluded(const file_set *set, const FTSENT *entry)
{
    const char *name = entry->fts_name;

    if (entry->fts_level == 0) return false;
    if ((set->is_code && *name == '.') || strcmp(name, ".git") == 0) return true;
    if (entry->fts_info != FTS_D) return entry->fts_info != FTS_F;
    return strcmp(name, "__pycache__") == 0 ||
           has_entry(entry->fts_path, "pyvenv.cfg") ||
           has_entry(entry->fts_path, "conda-meta");
}

static tally_status scan(file_set *set, char *real)
{
    FTS *tree = fts_open((char *[]){real, NULL}, FTS_LOGICAL | FTS_NOCHDIR, NULL);

    if (!tree) return TALLY_FAIL(FILE, "cannot read %s: %s", real, strerror(errno));
    for (FTSENT *entry; (entry = fts_read(tree));) {
        if (entry->fts_info == FTS_DP) continue;
        if (is_excluded(set, entry)) {
            command_add(&set->excluded, "%s", entry->fts_path);
            fts_set(tree, entry, FTS_SKIP);
        } else if (entry->fts_info == FTS_F) {
            set->bytes += (uint64_t)entry->fts_statp->st_size;
            if (entry->fts_level == 0 ||
                tally_name_ends_in(entry->fts_name, ".parquet .arrow .feather"))
                set->has_arrow |= tally_file_is_arrow(entry->fts_path);
        }
    }
    fts_close(tree);
    return tally_arena_check(&set->excluded.memory, "the list of files");
}

tally_status file_set_add(file_set *set, const char *path)
{
    char real[TALLY_PATH_MOST], home[TALLY_PATH_MOST];
    const char *variable = getenv("HOME");
    struct stat info;

    if (stat(path, &info) != 0 || access(path, R_OK) != 0)
        return TALLY_FAIL(FILE, "cannot open %s: %s", path, strerror(errno));
    if (!S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode))
        return TALLY_FAIL(
            FILE, "--sync cannot copy %s, which is neither a file nor a folder", path);
    TALLY_TRY(file_set_add_parents(set, path, real));
    if (path_is_within(variable && realpath(variable, home) ? home : "/", real))
        return TALLY_FAIL(
            OPTION,
            "--sync would copy all of %s, with your home folder; move the job's files to a folder of their own",
            real);
    if (file_set_contains(set, real)) return TALLY_OK;
    command_add(&set->paths, "%s", real);
    TALLY_TRY(tally_arena_check(&set->paths.memory, "the list of files"));
    return scan(set, real);
}

void file_set_close(file_set *set)
{
    command_close(&set->paths);
    command_close(&set->excluded);
    command_close(&set->folders);
    command_close(&set->links);
}
