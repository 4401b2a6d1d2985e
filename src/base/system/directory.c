/* directory.c — lists, links, exchanges and removes directories of files.
 *
 * A directory cannot always be removed: an NFS client keeps a deleted file as .nfsXXXX while a
 * program has it open.  Removal therefore frees the name first, by a rename to NAME.RANDOM.partial,
 * and whatever remains under that name is left for a later attempt. */

#include "base/system/directory.h"

#include "base/status.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

tally_status tally_directory_has(const char *path, const char *name, bool *exists)
{
    char file[TALLY_PATH_MOST];

    *exists = false;
    TALLY_TRY(tally_path(file, "%s/%s", path, name));
    return tally_file_look(file, exists, NULL);
}

tally_status tally_directory_visit(const char *path, const char *pattern,
                                   tally_status (*visit)(const void *context,
                                                         const char *directory,
                                                         const char *name),
                                   const void *context)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;
    tally_status status = TALLY_OK;

    if (!directory && errno == ENOENT) return TALLY_OK;
    /* readdir returns NULL at the end too, but then leaves errno alone. */
    while (directory && !status && (errno = 0, entry = readdir(directory)))
        if (fnmatch(pattern, entry->d_name, FNM_PERIOD) == 0)
            status = visit(context, path, entry->d_name);
    if (!status && errno)
        status = TALLY_FAIL(FILE, "cannot list %s: %s", path, strerror(errno));
    if (directory) closedir(directory);
    return status;
}

/* ---- removing ---- */

static bool remove_in_place(const char *path)
{
    DIR *directory = opendir(path);
    const struct dirent *entry;

    if (!directory && errno == ENOENT) return true;
    while (directory && (entry = readdir(directory)))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            unlinkat(dirfd(directory), entry->d_name, 0);
    if (directory) closedir(directory);
    return rmdir(path) == 0 || (errno == ENOTDIR && unlink(path) == 0);
}

/* Nothing reads a directory that is named .partial, so it needs no rename, which a full disk may
 * refuse.  Any other one keeps all its files for as long as it has its name. */
bool tally_directory_remove(const char *path)
{
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    const int stem = (int)(name - path) + (int)strcspn(name, ".");
    char unique[TALLY_PATH_MOST + 32];
    unsigned long long number;

    if (strstr(name, ".partial") && remove_in_place(path)) return true;
    if (getrandom(&number, sizeof number, 0) != sizeof number)
        number = (unsigned long long)getpid();
    snprintf(unique, sizeof unique, "%.*s.%016llx.partial", stem, path, number);
    return rename(path, unique) == 0 ? remove_in_place(unique) : errno == ENOENT;
}

static tally_status remove_entry(const void *context, const char *directory,
                                 const char *name)
{
    char path[TALLY_PATH_MOST];

    (void)context;
    TALLY_TRY(tally_path(path, "%s/%s", directory, name));
    if (unlink(path) != 0) tally_directory_remove(path);
    return TALLY_OK;
}

void tally_directory_remove_matching(const char *path, const char *pattern)
{
    tally_error error;

    tally_error_save(&error);
    (void)tally_directory_visit(path, pattern, remove_entry, NULL);
    tally_error_restore(&error);
}

/* ---- replacing ---- */

tally_status tally_directory_copy_file(const char *from, const char *to,
                                       const char *name)
{
    char source[TALLY_PATH_MOST], copy[TALLY_PATH_MOST];
    bool exists;

    TALLY_TRY(tally_path(source, "%s/%s", from, name));
    TALLY_TRY(tally_path(copy, "%s/%s", to, name));
    TALLY_TRY(tally_file_look(source, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(tally_directory_make(to));
    return tally_file_copy(source, copy, SIZE_MAX / 2);
}

static tally_status link_entry(const void *to, const char *from, const char *name)
{
    char source[TALLY_PATH_MOST], copy[TALLY_PATH_MOST];
    struct stat info;

    TALLY_TRY(tally_path(source, "%s/%s", from, name));
    TALLY_TRY(tally_path(copy, "%s/%s", (const char *)to, name));
    if (linkat(AT_FDCWD, source, AT_FDCWD, copy, AT_SYMLINK_FOLLOW) == 0)
        return TALLY_OK;
    if (stat(source, &info) == 0 ? !S_ISREG(info.st_mode) : errno == ENOENT)
        return TALLY_OK;
    return tally_file_copy(source, copy, SIZE_MAX / 2);
}

tally_status tally_directory_link(const char *from, const char *to)
{
    tally_directory_remove(to);
    if (mkdir(to, 0777) != 0 && errno != ENOENT) /* its parents may be missing */
        return TALLY_FAIL_ERRNO(errno, "cannot make the directory %s", to);
    TALLY_TRY(tally_directory_make(to));
    TALLY_TRY(tally_directory_visit(from, "*", link_entry, to));
    return tally_directory_sync(to);
}

static tally_status fail_rename(const char *from, const char *to)
{
    return TALLY_FAIL_ERRNO(errno, "cannot rename %s to %s", from, to);
}

tally_status tally_rename(const char *from, const char *to)
{
    return rename(from, to) == 0 ? TALLY_OK : fail_rename(from, to);
}

/* It takes three steps where the file system (NFS) has no such call. */
tally_status tally_directory_exchange(const char *a, const char *b)
{
    char aside[TALLY_PATH_MOST];

    if (renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE) == 0) return TALLY_OK;
    if (errno != EINVAL && errno != ENOSYS && errno != EOPNOTSUPP)
        return fail_rename(a, b);
    TALLY_TRY(tally_path(aside, "%s.old.partial", b));
    tally_directory_remove(aside);
    TALLY_TRY(tally_rename(b, aside));
    const tally_status status = tally_rename(a, b);

    if (!status) return tally_rename(aside, a);
    rename(aside, b);
    return status;
}

bool tally_exists_in(const char *folder, const char *name)
{
    char path[TALLY_PATH_MOST];

    return tally_path(path, "%s/%s", folder, name) == TALLY_OK &&
           tally_file_exists(path);
}

bool tally_is_directory(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

bool tally_is_same_file(const char *a, const char *b)
{
    struct stat first, second;

    return stat(a, &first) == 0 && stat(b, &second) == 0 &&
           first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}
