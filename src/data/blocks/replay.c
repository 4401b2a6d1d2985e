/* replay.c — opens a data set on a host that has only some of its files. */

#include "data/blocks/replay.h"

#include "base/allocation.h"
#include "base/file.h"
#include "data/blocks/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static thread_local bool is_active;
static thread_local tally_strbuf topics; /* of all results so far */

void tally_replay_begin(void)
{
    is_active = getenv(TALLY_DATA_RECORD) || getenv(TALLY_DATA_REPLAY);
}

void tally_replay_end(void)
{
    is_active = false;
    tally_strbuf_close(&topics);
}

bool tally_replay_is_active(void)
{
    return is_active;
}

uint64_t tally_replay_next(uint64_t topic)
{
    uint64_t name = topic;

    if (!is_active) return 0;
    tally_strbuf_add(&topics, &topic, sizeof topic);
    for (size_t i = 0; i < topics.n / sizeof topic; i++)
        name += ((const uint64_t *)topics.at)[i] == topic;
    return topics.failed ? 0 : name;
}

static bool find_path(const char *variable, uint64_t name, char path[TALLY_PATH_MOST])
{
    const char *folder = name ? getenv(variable) : NULL;

    return folder && !tally_path(path, "%s/%016" PRIx64, folder, name);
}

bool tally_replay_load(uint64_t name, tally_strbuf *result)
{
    char path[TALLY_PATH_MOST];
    TALLY_SCOPED char *bytes = NULL;
    size_t n;

    if (!find_path(TALLY_DATA_REPLAY, name, path) || !tally_file_exists(path) ||
        tally_file_read(path, SIZE_MAX / 2, &bytes, &n))
        return false;
    tally_strbuf_add(result, bytes, n);
    return true;
}

tally_status tally_replay_save(uint64_t name, tally_passage result)
{
    char path[TALLY_PATH_MOST];

    return find_path(TALLY_DATA_RECORD, name, path)
               ? tally_file_replace(path, result.at, result.n)
               : TALLY_OK;
}

bool tally_store_has_read(const tally_block_store *store, size_t block)
{
    return store->block[block].ready;
}

void tally_store_forget(tally_block_store *store, size_t block)
{
    if (store->index.on_disk) store->block[block].ready = false;
}

/* A fixed time keeps the keys of the cache the same from job to job. */
tally_status tally_placeholder_create(const char *path, uint64_t bytes)
{
    const int file =
        open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_ISVTX | S_IRUSR);
    const bool made = file >= 0 && ftruncate(file, (off_t)bytes) == 0 &&
                      futimens(file, (const struct timespec[2]){{0}}) == 0;
    const int error = made ? ENOTSUP : errno;

    if (file >= 0) close(file);
    if (made && tally_file_is_placeholder(path)) return TALLY_OK;
    return TALLY_FAIL(
        FILE,
        "cannot create the placeholder %s: %s; --sync-include with the data's folder copies all of it",
        path, strerror(error));
}

bool tally_file_is_placeholder(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 && S_ISREG(info.st_mode) && info.st_mode & S_ISVTX &&
           info.st_mtime == 0;
}
