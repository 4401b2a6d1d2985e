/* writable.c — whether a path could be written, found without writing. */

#include "base/writable.h"

#include "base/file.h"
#include "base/status.h"

#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* 0 if files can be created in the directory; else an errno. */
static int directory_error(const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0) return errno;
    if (!S_ISDIR(info.st_mode)) return ENOTDIR;
    return access(path, W_OK | X_OK) == 0 ? 0 : errno;
}

tally_status tally_writable_directory(const char *path)
{
    char copy[TALLY_PATH_MOST];
    char *existing = copy;

    TALLY_TRY(tally_path(copy, "%s", path));
    int error = directory_error(existing);

    while (error == ENOENT && strcmp(existing, ".") != 0) {
        existing = dirname(existing);
        error = directory_error(existing);
    }
    if (!error) return TALLY_OK;
    return TALLY_FAIL_ERRNO(error, "cannot write to the directory %s", path);
}

tally_status tally_writable_file(const char *path)
{
    char copy[TALLY_PATH_MOST];
    struct stat info;
    int error;

    TALLY_TRY(tally_path(copy, "%s", path));
    if (stat(path, &info) != 0)
        error = directory_error(dirname(copy));
    else if (S_ISDIR(info.st_mode))
        error = EISDIR;
    else
        error = access(path, W_OK) == 0 ? 0 : errno;
    if (!error) return TALLY_OK;
    return TALLY_FAIL_ERRNO(error, "cannot write %s", path);
}
