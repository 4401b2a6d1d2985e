/* offer.c — holds the results of a running job constant while they are fetched.
 *
 * A file is complete if no process has it open for writing at some time, and its stamp is the same
 * before that and after it has been read.  Small files, which may change often, are copied.  The
 * others get a symbolic link, and their fetch is repeated if they change.
 *
 * A checkpoint may have several files, so the list is taken during a pause in the job's writing. */

#include "cli/sync/host/offer.h"

#include "base/system/clock.h"
#include "cli/launch/words.h"

#include <glob.h>
#include <math.h>
#include <poll.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { MAX_COPIED_FILE_BYTES = 64 << 20, MAX_COPIED_BYTES = 256 << 20 };

enum { POLL_MS = 250, MAX_ATTEMPTS = 2 };

/* In seconds: the pause after a write to a closed and to an open file, and the longest wait for it.  A
 * file that is rewritten all the time must not delay every fetch, so the wait is short unless one is open. */
static const double closed_pause = 1, open_pause = 10, short_wait = 2, long_wait = 30;

/* These are written all the time. */
static const char logs[] =
    "*.log *.out *.err *.txt *.csv *.tsv *.jsonl *.db* *.wandb *tfevents* */log */std???";

/* The mode of a link in /proc/PID/fd is that of the descriptor. */
static json_t *find_open_files(void)
{
    __attribute__((cleanup(globfree))) glob_t links = {0};
    json_t *paths = json_object();
    char target[TALLY_PATH_MOST];
    sync_entry e;

    if (glob("/proc/[0-9]*/fd/*", GLOB_NOSORT, NULL, &links) != 0) return paths;
    for (size_t i = 0; i < links.gl_pathc; i++)
        if (!disk_inspect(links.gl_pathv[i], &e, target) && e.mode & S_IWUSR)
            json_object_set_new_nocheck(paths, target, json_true());
    return paths;
}

static bool has_stamp(const char *path, const sync_entry *e)
{
    char target[TALLY_PATH_MOST];
    sync_entry now;

    return !disk_inspect(path, &now, target) && now.stamp == e->stamp;
}

static tally_status offer_file(const char *path, const char *offered, sync_entry *e,
                               uint64_t *copied_bytes, bool *is_complete)
{
    char copy[TALLY_PATH_MOST], parent[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(copy, "%s%s", offered, e->path));
    TALLY_TRY(tally_path(parent, "%s", copy));
    path_to_parent(parent);
    if (!tally_file_exists(parent)) TALLY_TRY(tally_directory_make(parent));
    if (e->bytes <= MAX_COPIED_FILE_BYTES && *copied_bytes < MAX_COPIED_BYTES &&
        !disk_copy(path, copy))
        *copied_bytes += e->bytes;
    else if (!disk_clone(path, copy) && symlink(path, copy) != 0)
        return disk_failure("write", copy);
    *is_complete = (*e->hash || !disk_hash(copy, e)) && has_stamp(path, e);
    return TALLY_OK;
}

/* The time of a folder shows deletions.  *is_open <- whether a file of the save is still open. */
static bool is_saving(const job_folder *f, const json_t *open_files, bool *is_open)
{
    char path[TALLY_PATH_MOST];
    struct timespec now;
    bool is_recent = false;

    clock_gettime(CLOCK_REALTIME, &now);
    EACH_ENTRY(e, &f->current)
    {
        const double age = (double)now.tv_sec - (double)e->seconds +
                           1e-9 * ((double)now.tv_nsec - (double)e->nanoseconds);

        if (fabs(age) >= open_pause || word_matches(e->path, logs)) continue;
        is_recent |= fabs(age) < closed_pause;
        *is_open |= e->bytes && !tally_path(path, "%s%s", f->root, e->path) &&
                    json_object_get(open_files, path);
    }
    return is_recent || *is_open;
}

/* *is_consistent <- whether only logs have changed since the scan. */
static tally_status offer_all(job_folder *f, const json_t *open_files,
                              bool *is_consistent)
{
    SCOPED_MANIFEST all = f->current;
    char path[TALLY_PATH_MOST];
    uint64_t copied_bytes = 0;

    f->current = (sync_manifest){0};
    *is_consistent = true;
    disk_remove(f->offered);
    EACH_ENTRY(e, &all)
    {
        const sync_entry *before = manifest_find(&f->base, e->path);
        bool is_complete = e->type != SYNC_FILE || entry_is_unchanged(e, &f->base);

        TALLY_TRY(tally_path(path, "%s%s", f->root, e->path));
        if (!is_complete && !json_object_get(open_files, path)) {
            TALLY_TRY(offer_file(path, f->offered, e, &copied_bytes, &is_complete));
            *is_consistent &= is_complete || word_matches(path, logs);
        }
        if (is_complete || before)
            TALLY_TRY(manifest_put(&f->current, is_complete ? e : before));
    }
    return TALLY_OK;
}

tally_status offer_results(job_folder *f, bool is_running)
{
    const double start = tally_monotonic_seconds();
    double deadline = start + short_wait;

    for (int attempts = 0;; poll(NULL, 0, POLL_MS)) {
        manifest_close(&f->current);
        TALLY_TRY(job_folder_scan(f));
        json_auto_t *open_files = is_running ? find_open_files() : NULL;
        const double now = tally_monotonic_seconds();
        bool is_consistent, is_open = false;

        if (is_running && is_saving(f, open_files, &is_open)) {
            if (is_open) deadline = fmin(now + short_wait, start + long_wait);
            if (now < deadline) continue;
        }
        TALLY_TRY(offer_all(f, open_files, &is_consistent));
        if (is_consistent || ++attempts == MAX_ATTEMPTS) return TALLY_OK;
        deadline = tally_monotonic_seconds() + short_wait;
    }
}
