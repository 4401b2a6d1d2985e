/* mapped_files.c — the list of mappings, the handler of SIGBUS, and the check for changes.
 *
 *     the file is              the mapping     and so
 *     truncated, or lost       raises SIGBUS   the owner restores it, or the handler names it
 *     written in place         changes         the check fails
 *     renamed over, removed    stays           nothing happens
 *     touched                  stays           the check warns
 *
 * Times do not tell a write from a touch, so a fingerprint decides: the hash of a small file, or
 * of evenly spaced pieces of a large one.  An equal one proves nothing, hence the warning.
 *
 * The handler takes the lock, which is safe because the signal is synchronous and the lock is
 * recursive; it never interrupts a change of the list. */

#include "base/system/mapped_files.h"

#include "base/status.h"
#include "base/strbuf.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

enum { MAX_HASHED_BYTES = 4 << 20, PIECES = 64, PIECE_BYTES = 4096 };

typedef struct entry {
    file_mapping map;
    uint64_t number;
    char *name;       /* owned; for messages */
    char *real_path;  /* owned; NULL: unknown */
    struct stat seen; /* the file, when its fingerprint was last found equal */
    uint64_t fingerprint;
    bool is_watched, has_warned;
} entry;

static void (*_Atomic end_process)(tally_status status);

static pthread_mutex_t lock = PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP; /* for the rest */
static tally_strbuf entries;
static uint64_t next_number;
static struct sigaction previous;
static bool is_installed;
static const char *reported; /* the mapping whose loss was printed last */

static size_t entry_count(void)
{
    return entries.n / sizeof(entry);
}

static entry *find(const void *address)
{
    entry *all = entries.at;

    for (size_t i = 0; i < entry_count(); i++)
        if ((uintptr_t)address - (uintptr_t)all[i].map.at < all[i].map.bytes)
            return &all[i];
    return NULL;
}

/* ---- the handler ---- */

void tally_mappings_on_loss(void (*end)(tally_status status))
{
    end_process = end;
}

/* Prints once, however many threads read the mapping. */
static void report_loss(const char *at, tally_status status, const char *subject,
                        const char *predicate)
{
    const char *const parts[] = {"tally: ", subject, predicate, "\n"};
    char line[2 * TALLY_SENTENCE_MOST];
    size_t n = 0;

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        const size_t length = strnlen(parts[i], TALLY_SENTENCE_MOST);

        memcpy(line + n, parts[i], length);
        n += length;
    }
    pthread_mutex_lock(&lock);
    if (reported != at) (void)!write(STDERR_FILENO, line, n);
    reported = at;
    pthread_mutex_unlock(&lock);
    if (end_process) end_process(status);
}

static bool restore(const file_mapping *m)
{
    tally_error error;

    tally_error_save(&error);
    const tally_status status = m->restore(m->owner, m->part, m->at, m->bytes);

    if (status) report_loss(m->at, status, tally_error_sentence(), "");
    tally_error_restore(&error);
    return !status;
}

static bool repair(const void *address)
{
    pthread_mutex_lock(&lock);
    const entry *found = find(address);
    const entry e = found ? *found : (entry){0};

    pthread_mutex_unlock(&lock);
    if (e.map.restore) return restore(&e.map);
    if (e.map.at)
        report_loss(e.map.at, TALLY_FILE, e.name,
                    " was truncated or became unreadable while it was in use");
    return false;
}

static void handle(int number, siginfo_t *info, void *context)
{
    const int error = errno;

    if (info->si_code == BUS_ADRERR && repair(info->si_addr)) {
        errno = error;
    } else if (previous.sa_handler == SIG_DFL || previous.sa_handler == SIG_IGN) {
        sigaction(number, &previous, NULL);
        raise(number);
    } else if (previous.sa_flags & SA_SIGINFO) {
        if (previous.sa_flags & (int)SA_RESETHAND) signal(number, SIG_DFL);
        previous.sa_sigaction(number, info, context);
    } else {
        previous.sa_handler(number);
    }
}

/* To restore one file may mean reading another, so the signal stays unblocked. */
static void install(void)
{
    const struct sigaction action = {.sa_sigaction = handle,
                                     .sa_flags = SA_SIGINFO | SA_NODEFER};

    if (!is_installed) is_installed = sigaction(SIGBUS, &action, &previous) == 0;
}

/* A handler that came later stays, and may call this one. */
static void uninstall(void)
{
    struct sigaction current;

    if (is_installed && sigaction(SIGBUS, NULL, &current) == 0 &&
        current.sa_sigaction == handle)
        is_installed = sigaction(SIGBUS, &previous, NULL) != 0;
}

/* ---- the list ---- */

static void close_entry(entry *e)
{
    munmap(e->map.at, e->map.bytes);
    free(e->name);
    free(e->real_path);
}

tally_status tally_mapping_add(file_mapping m, int file)
{
    entry e = {m, .name = strdup(m.path && !m.is_private ? m.path : "a data file")};

    if (m.path && fstat(file, &e.seen) == 0) e.real_path = realpath(m.path, NULL);
    e.map.path = NULL;
    pthread_mutex_lock(&lock);
    e.number = next_number++;
    if (e.name) tally_strbuf_add(&entries, &e, sizeof e);
    const bool is_added = e.name && !entries.failed;

    if (is_added) install();
    pthread_mutex_unlock(&lock);
    if (is_added) return TALLY_OK;
    close_entry(&e);
    return TALLY_FAIL(MEMORY, "no memory for the list of mapped files");
}

static void remove_entries(const void *at, const void *owner)
{
    size_t kept = 0;

    pthread_mutex_lock(&lock);
    entry *all = entries.at;

    for (size_t i = 0; i < entry_count(); i++) {
        if (owner ? all[i].map.owner == owner : all[i].map.at == at)
            close_entry(&all[i]);
        else if (kept++ != i)
            all[kept - 1] = all[i];
    }
    entries.n = kept * sizeof *all;
    reported = NULL;
    if (!kept) {
        tally_strbuf_close(&entries);
        uninstall();
    }
    pthread_mutex_unlock(&lock);
}

void tally_mapping_remove(const void *at)
{
    if (at) remove_entries(at, NULL);
}

void tally_mappings_remove_all(const void *owner)
{
    remove_entries(NULL, owner);
}

uint64_t tally_mappings_next(void)
{
    pthread_mutex_lock(&lock);
    const uint64_t number = next_number;

    pthread_mutex_unlock(&lock);
    return number;
}

/* ---- changes ---- */

static uint64_t fingerprint_of(const file_mapping *m)
{
    uint64_t hash = 0;

    if (m->bytes <= MAX_HASHED_BYTES) return XXH3_64bits(m->at, m->bytes);
    for (size_t i = 0; i < PIECES; i++)
        hash = XXH3_64bits_withSeed(m->at + (m->bytes - PIECE_BYTES) * i / (PIECES - 1),
                                    PIECE_BYTES, hash);
    return hash;
}

void tally_mapping_watch(const void *address)
{
    pthread_mutex_lock(&lock);
    entry *e = find(address);

    if (e && e->real_path && !e->is_watched) {
        if (e->map.bytes <= MAX_HASHED_BYTES)
            madvise(e->map.at, e->map.bytes, MADV_WILLNEED);
        e->fingerprint = fingerprint_of(&e->map);
        e->is_watched = true;
        madvise(e->map.at, e->map.bytes, MADV_DONTNEED);
    }
    pthread_mutex_unlock(&lock);
}

static bool is_same_time(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

/* Whether the path still leads to the mapped file.  NFS renews its attributes at an open. */
static bool stat_file(const entry *e, struct stat *now)
{
    const int file = open(e->real_path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (file < 0) return false;
    const bool is_known = fstat(file, now) == 0;

    close(file);
    return is_known && now->st_dev == e->seen.st_dev && now->st_ino == e->seen.st_ino;
}

/* Where inode numbers come from paths, a shorter file may be another one that was renamed over the
 * mapped one.  A write from a page beyond the end of a file fails without a signal. */
static bool is_truncated(const file_mapping *m, const struct stat *now)
{
    int ends[2];

    if ((uint64_t)now->st_size >= m->bytes) return false;
    if (pipe2(ends, O_CLOEXEC) != 0) return true;
    const bool has_last_page = write(ends[1], m->at + m->bytes - 1, 1) == 1;

    close(ends[0]);
    close(ends[1]);
    return !has_last_page;
}

/* *warns <- whether this is the first modification that left the fingerprint as it was. */
static tally_status check_entry(entry *e, bool *warns)
{
    struct stat now;

    const bool is_there = stat_file(e, &now);
    const bool is_modified = is_there && (now.st_size != e->seen.st_size ||
                                          !is_same_time(now.st_mtim, e->seen.st_mtim));

    if (is_there && !is_modified && is_same_time(now.st_ctim, e->seen.st_ctim))
        return TALLY_OK;
    if ((is_there && is_truncated(&e->map, &now)) ||
        fingerprint_of(&e->map) != e->fingerprint)
        return TALLY_FAIL(
            MISMATCH,
            "%s has changed during the run, which reads it in place; restore "
            "it, and resume from a checkpoint that is older than the change",
            e->name);
    if (is_there) e->seen = now;
    *warns = is_modified && !e->has_warned;
    e->has_warned |= is_modified;
    return TALLY_OK;
}

tally_status tally_mappings_check(uint64_t first,
                                  void (*warn)(void *context, const char *message),
                                  void *context)
{
    char message[TALLY_SENTENCE_MOST] = "";
    tally_status status = TALLY_OK;
    size_t modified = 0;

    pthread_mutex_lock(&lock);
    entry *all = entries.at;

    for (size_t i = 0; i < entry_count() && !status; i++) {
        bool warns = false;

        if (all[i].is_watched && all[i].number >= first)
            status = check_entry(&all[i], &warns);
        if (warns)
            snprintf(message, sizeof message,
                     "%s%s modified during the run; no difference was found, but the "
                     "run reads such files in place, and has used whatever they held",
                     all[i].name, modified++ ? " and other files were" : " was");
    }
    pthread_mutex_unlock(&lock);
    if (modified && !status && warn) warn(context, message);
    return status;
}
