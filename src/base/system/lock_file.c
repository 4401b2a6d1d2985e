/* lock_file.c — a lock between processes on any hosts, with a named owner and a heartbeat.
 *
 * The file names its owner, whose thread rewrites it every second.  An owner is dead if its process
 * is gone, if its flock is free where that proves something (liveness.h), or if the file does not
 * change for the timeout.  Another host's flock proves no life: NFS 3 keeps that of a dead client.
 * No clocks are compared, and each access opens the file anew, which makes an NFS client revalidate
 * its cache (nfs(5), "Close-to-open cache consistency").
 *
 *     1. create PATH.new with O_EXCL, which one contender at a time can; flock and write it
 *     2. check that PATH is still what was found free or dead
 *     3. rename PATH.new to PATH, and check that PATH has this contender's token
 *
 * So each owner has a file of its own, and a replaced one cannot damage its successor's.  Anyone may
 * remove PATH.new: its creator then fails step 3.
 *
 * On some FUSE mounts a rename changes the inode number, so another number alone proves nothing. */

#include "base/system/lock_file.h"

#include "base/file.h"
#include "base/scalar.h"
#include "base/status.h"
#include "base/system/liveness.h"
#include "base/system/thread.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    POLLS_PER_SECOND = 20,
    POLL_MILLISECONDS = 1000 / POLLS_PER_SECOND,
    OVERDUE_MILLISECONDS = 2000,
    MAX_ATTEMPTS = 10 * POLLS_PER_SECOND, /* to replace the file */
    STACK_BYTES = 1 << 20
};

/* The fields that a short file lacks are 0. */
typedef struct record {
    uint64_t token; /* 0: no owner */
    uint64_t epoch;
    uint64_t lineage; /* the token of the first owner that was replaced while lost */
    uint64_t heartbeat;
    uint64_t pid, start, pid_namespace, flock_scope;
    uint64_t inode; /* with a free flock, another number shows a copy of the file */
    char host[72];
} record;

struct tally_lock {
    char path[TALLY_PATH_MOST], fresh[TALLY_PATH_MOST];
    int file; /* holds the flock */
    record own;
    atomic_bool is_written; /* false on a full disk */
    atomic_bool is_lost;
    _Atomic uint64_t checked; /* milliseconds */
    pthread_t thread;
    pthread_mutex_t mutex; /* guards `is_beating` */
    pthread_cond_t wake;
    bool is_beating;
};

/* The file at one moment. */
typedef struct view {
    int file, error;
    struct stat info;
    record record;
} view;

static void close_view(view *v)
{
    if (v->file >= 0) close(v->file);
    v->file = -1;
}

#define SCOPED_VIEW __attribute__((cleanup(close_view))) view

static view open_view(const char *path, int flags, mode_t mode)
{
    view v = {.file = open(path, flags | O_CLOEXEC, mode)};

    if (v.file < 0 || fstat(v.file, &v.info) != 0 ||
        pread(v.file, &v.record, sizeof v.record, 0) < 0)
        v.error = errno;
    return v;
}

static bool write_record(int file, const record *r)
{
    for (size_t done = 0; done < sizeof *r;) {
        const ssize_t n =
            pwrite(file, (const char *)r + done, sizeof *r - done, (off_t)done);

        if (n <= 0) return false;
        done += (size_t)n;
    }
    return true;
}

static void name_owner(const record *r, tally_lock_owner *to)
{
    if (r->pid)
        snprintf(to->name, sizeof to->name, "process %" PRIu64 " on host %.64s", r->pid,
                 r->host);
    else
        snprintf(to->name, sizeof to->name, "an unnamed process");
}

uint64_t tally_lock_epoch(const char *path)
{
    SCOPED_VIEW v = open_view(path, O_RDONLY, 0);

    return v.record.epoch;
}

/* ---- the owner ---- */

/* This clock also runs while the host is suspended. */
static uint64_t milliseconds(void)
{
    struct timespec now = {0};

    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static bool is_open_file(const tally_lock *l, const view *v)
{
    struct stat info;

    return fstat(l->file, &info) == 0 && info.st_dev == v->info.st_dev &&
           info.st_ino == v->info.st_ino;
}

/* Also notes a successor.  A copy has the token too, but not the flock. */
static bool is_own(tally_lock *l, const view *v, bool was_written)
{
    if (v->error) return false;
    const record *r = &v->record;
    const bool is_same = is_open_file(l, v);

    if (r->token == l->own.token || (is_same && !r->token && !was_written)) {
        const bool is_copy =
            !is_same && l->own.flock_scope && flock(v->file, LOCK_SH | LOCK_NB) == 0;

        return !is_copy && !l->is_lost;
    }
    if (is_same || r->lineage == (l->own.lineage ? l->own.lineage : l->own.token))
        l->is_lost = true;
    return false;
}

static void beat(tally_lock *l)
{
    const bool was_written = l->is_written;
    record r = l->own;

    r.heartbeat = milliseconds();
    view v = open_view(l->path, O_RDWR, 0);
    const bool wrote = is_own(l, &v, was_written) && write_record(v.file, &r);

    if (v.file >= 0 && close(v.file) == 0 && wrote) l->is_written = true;
    l->checked = r.heartbeat;
}

static void *keep_beating(void *context)
{
    tally_lock *l = context;
    struct timespec due;

    pthread_mutex_lock(&l->mutex);
    while (l->is_beating && !l->is_lost) {
        clock_gettime(CLOCK_MONOTONIC, &due);
        due.tv_sec++;
        if (pthread_cond_timedwait(&l->wake, &l->mutex, &due) == ETIMEDOUT) beat(l);
    }
    pthread_mutex_unlock(&l->mutex);
    return NULL;
}

/* Where the limit on threads is reached, only tally_lock_confirm gives heartbeats. */
static void start_heartbeat(tally_lock *l)
{
    pthread_condattr_t clock;
    pthread_attr_t attributes;

    pthread_mutex_init(&l->mutex, NULL);
    pthread_condattr_init(&clock);
    pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    pthread_cond_init(&l->wake, &clock);
    pthread_condattr_destroy(&clock);
    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    l->is_beating = true;
    if (tally_thread_start(&l->thread, &attributes, keep_beating, l) != 0)
        l->is_beating = false;
    pthread_attr_destroy(&attributes);
}

static void stop_heartbeat(tally_lock *l)
{
    pthread_mutex_lock(&l->mutex);
    const bool has_thread = l->is_beating;

    l->is_beating = false;
    pthread_cond_signal(&l->wake);
    pthread_mutex_unlock(&l->mutex);
    if (has_thread) pthread_join(l->thread, NULL);
    pthread_cond_destroy(&l->wake);
    pthread_mutex_destroy(&l->mutex);
}

tally_status tally_lock_check(tally_lock *lock)
{
    const bool was_written = lock->is_written;
    SCOPED_VIEW v = open_view(lock->path, O_RDONLY, 0);
    const char *slash = strrchr(lock->path, '/');
    const int folder = slash ? (int)(slash - lock->path) : 0;
    tally_lock_owner next = {.name = "it has ended since"};

    if (is_own(lock, &v, was_written)) return TALLY_OK;
    if (v.record.token) name_owner(&v.record, &next);
    if (lock->is_lost)
        return TALLY_FAIL(
            BUSY,
            "another run has taken over %.*s (%s), so this one writes nothing more",
            folder, lock->path, next.name);
    if (v.error && v.error != ENOENT && v.error != ENOTDIR && v.error != ESTALE)
        return TALLY_FAIL(FILE, "cannot read %s: %s", lock->path, strerror(v.error));
    return TALLY_FAIL(
        FILE,
        "%.*s was deleted, moved or replaced: its lock file is not the one that this run holds",
        folder, lock->path);
}

tally_status tally_lock_confirm(tally_lock *lock)
{
    if (!lock) return TALLY_OK;
    const uint64_t checked = lock->checked;

    if (!lock->is_lost && milliseconds() - checked > OVERDUE_MILLISECONDS) beat(lock);
    return lock->is_lost ? tally_lock_check(lock) : TALLY_OK;
}

/* Leaves an empty file, unless a lost owner may still need the lineage. */
static void clear(tally_lock *l)
{
    SCOPED_VIEW v = open_view(l->path, O_RDONLY, 0);

    if (!is_own(l, &v, l->is_written) && l->is_lost) return;
    if (!l->own.lineage || !write_record(l->file, &(record){.lineage = l->own.lineage}))
        (void)!ftruncate(l->file, 0);
}

void tally_lock_release(tally_lock **lock)
{
    tally_lock *l = *lock;

    if (!l) return;
    if (l->own.pid == (uint64_t)getpid()) { /* and not a forked child */
        stop_heartbeat(l);
        clear(l);
    }
    close(l->file);
    free(l);
    *lock = NULL;
}

/* ---- contenders ---- */

static tally_owner_state judge(const tally_lock *l, const view *v)
{
    const record *r = &v->record;
    const bool is_free = flock(v->file, LOCK_EX | LOCK_NB) == 0;
    const bool is_held = !is_free && errno == EWOULDBLOCK;

    if (!r->token) return is_held ? TALLY_OWNER_UNNAMED : TALLY_OWNER_NONE;
    const uint64_t scope = is_free ? tally_flock_scope(l->path) : 0;
    const bool is_near = r->pid_namespace && r->pid_namespace == l->own.pid_namespace &&
                         memcmp(r->host, l->own.host, sizeof r->host) == 0;
    const uint64_t start = is_near ? tally_process_start(r->pid) : UINT64_MAX;
    const bool is_known = start != UINT64_MAX && r->start != UINT64_MAX;

    if (r->token == l->own.token) return TALLY_OWNER_NONE; /* an earlier attempt */
    if (scope && r->flock_scope && r->inode != v->info.st_ino) return TALLY_OWNER_NONE;
    if (is_known && (start != r->start || (scope && r->pid == l->own.pid)))
        return TALLY_OWNER_NONE;
    if (r->epoch && r->epoch < l->own.epoch) return TALLY_OWNER_LOST;
    if (is_known) return is_held ? TALLY_OWNER_ALIVE : TALLY_OWNER_UNKNOWN;
    return scope && scope == r->flock_scope ? TALLY_OWNER_LOST : TALLY_OWNER_UNKNOWN;
}

/* Step 1.  On a full disk the file stays empty, so that what the lock guards can still be read. */
static tally_status create(tally_lock *l, mode_t mode)
{
    struct stat info;

    l->file = open(l->fresh, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (l->file < 0 && errno == EEXIST) return TALLY_OK;
    if (l->file < 0 || fstat(l->file, &info) != 0)
        return TALLY_FAIL_ERRNO(errno, "cannot create %s", l->fresh);
    l->own.flock_scope =
        flock(l->file, LOCK_EX | LOCK_NB) == 0 ? tally_flock_scope(l->fresh) : 0;
    l->own.inode = info.st_ino;
    /* Any close sends the bytes to an NFS server, and reports its errors. */
    const int copy = fcntl(l->file, F_DUPFD_CLOEXEC, 0);
    const bool wrote = copy >= 0 && write_record(copy, &l->own);

    l->is_written = copy >= 0 && close(copy) == 0 && wrote;
    if (l->is_written) return TALLY_OK;
    if (errno != ENOSPC && errno != EDQUOT && errno != EFBIG)
        return TALLY_FAIL_ERRNO(errno, "cannot write %s", l->fresh);
    (void)!ftruncate(l->file, 0);
    return TALLY_OK;
}

/* Where a rename makes a new file, as in an object store, the flock has stayed with the old one. */
static void follow_rename(tally_lock *l, view *v)
{
    const int old = l->file;

    if (v->record.token != l->own.token ||
        (flock(v->file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK))
        return;
    l->own.inode = v->info.st_ino;
    l->file = v->file;
    v->file = old;
}

/* Steps 2 and 3.  The old file gets the new record too, for a lost owner whose NFS client still
 * finds it by name, but with a token that does not pass step 3.  It is closed first, or NFS would
 * keep it under another name.  An owner on a full disk has no token, only its flock. */
static tally_status install(tally_lock *l, view *old, bool is_lost, bool *has_won)
{
    record notice = l->own;

    notice.token ^= 2;
    close_view(old);
    SCOPED_VIEW v = open_view(l->path, O_RDWR, 0);

    if (v.error && v.error != ENOENT && v.error != ESTALE)
        return TALLY_FAIL(FILE, "cannot read %s: %s", l->path, strerror(v.error));
    if (v.error || memcmp(&v.record, &old->record, sizeof v.record) != 0)
        return TALLY_OK;
    if (is_lost)
        write_record(v.file, &notice);
    else if (!v.record.token && judge(l, &v) != TALLY_OWNER_NONE)
        return TALLY_OK;
    close_view(&v);
    if (rename(l->fresh, l->path) != 0 && errno != ENOENT)
        return TALLY_FAIL_ERRNO(errno, "cannot rename %s to %s", l->fresh, l->path);
    v = open_view(l->path, O_RDWR, 0);
    if (v.error)
        return TALLY_FAIL(FILE, "cannot read %s: %s", l->path, strerror(v.error));
    follow_rename(l, &v);
    *has_won = is_own(l, &v, l->is_written);
    l->is_lost = false;
    return TALLY_OK;
}

typedef struct contender {
    const tally_lock_request *request;
    mode_t mode;
    record seen;
    int polls;
    uint64_t polled, silence; /* milliseconds */
    bool has_announced;
    int attempts;                         /* since the last live owner */
    int blocked_polls, max_blocked_polls; /* by the PATH.new of another contender */
} contender;

/* l->file is -1 unless the lock was won. */
static tally_status replace(tally_lock *l, contender *c, view *old, bool is_lost)
{
    bool has_won = false;

    if (++c->attempts > MAX_ATTEMPTS)
        return TALLY_FAIL(
            FILE,
            "cannot take the lock %s: it has no live owner, but %d attempts to replace it had no effect; use a folder on another file system",
            l->path, MAX_ATTEMPTS);
    l->own.lineage = old->record.lineage;
    if (is_lost && !l->own.lineage) l->own.lineage = old->record.token;
    l->checked = milliseconds();
    tally_status status = create(l, c->mode);

    if (l->file < 0) {
        if (++c->blocked_polls < c->max_blocked_polls) return status;
        c->blocked_polls = 0;
        c->max_blocked_polls += POLLS_PER_SECOND;
        if (unlink(l->fresh) == 0 || errno == ENOENT) return status;
        return TALLY_FAIL(FILE, "cannot remove %s: %s", l->fresh, strerror(errno));
    }
    if (!status) status = install(l, old, is_lost, &has_won);
    if (has_won) return TALLY_OK;
    close(l->file);
    l->file = -1;
    unlink(l->fresh);
    return status;
}

/* Whether the same owner has shown a sign of life since the last poll.  A poll counts for at most a
 * second, so a pause of the file server or of this process is no silence. */
static bool observe(contender *c, const record *r)
{
    const bool is_same = c->polls++ && r->token == c->seen.token;
    const bool has_changed = r->heartbeat != c->seen.heartbeat;
    const uint64_t now = milliseconds();
    const uint64_t elapsed =
        tally_min(tally_max(now - c->polled, POLL_MILLISECONDS), 1000);

    c->polled = now;
    c->silence = is_same && !has_changed ? c->silence + elapsed : 0;
    if (!c->silence) c->blocked_polls = 0;
    c->seen = *r;
    return is_same && has_changed;
}

/* One poll.  A plain flock gets a moment, since other contenders hold one while they judge. */
static tally_status contend(tally_lock *l, contender *c, tally_lock_owner *o)
{
    const tally_lock_request *q = c->request;
    SCOPED_VIEW v = open_view(l->path, O_RDWR | O_CREAT, c->mode);

    if (v.error == ESTALE && c->polls++ < POLLS_PER_SECOND) return TALLY_OK;
    if (v.error)
        return TALLY_FAIL(FILE, "cannot open %s: %s", l->path, strerror(v.error));
    const bool is_active = observe(c, &v.record);

    name_owner(&v.record, o);
    o->state = judge(l, &v);
    if (o->state == TALLY_OWNER_UNNAMED && q->waits) o->state = TALLY_OWNER_UNKNOWN;
    if (o->state == TALLY_OWNER_UNKNOWN && is_active) o->state = TALLY_OWNER_ALIVE;
    if (o->state == TALLY_OWNER_ALIVE) c->attempts = 0;
    if (o->state == TALLY_OWNER_UNKNOWN && q->timeout) {
        if (c->silence > OVERDUE_MILLISECONDS && !c->has_announced) {
            fprintf(
                stderr,
                "tally: %s is held by %s, which shows no sign of life; taking it over after %d s of silence, or once that file is removed\n",
                l->path, o->name, q->timeout);
            c->has_announced = true;
        }
        if (c->silence < 1000 * (uint64_t)q->timeout) return TALLY_OK;
        o->state = TALLY_OWNER_LOST;
    }
    if (o->state == TALLY_OWNER_NONE || o->state == TALLY_OWNER_LOST)
        return replace(l, c, &v, o->state == TALLY_OWNER_LOST);
    if (q->waits || (o->state == TALLY_OWNER_UNNAMED && q->timeout && c->silence < 250))
        return TALLY_OK;
    return TALLY_FAIL(BUSY, "%s is held by %s", l->path, o->name);
}

static void identify(record *r, uint64_t epoch)
{
    *r = (record){.epoch = epoch,
                  .pid = (uint64_t)getpid(),
                  .pid_namespace = tally_pid_namespace()};
    r->start = tally_process_start(r->pid);
    gethostname(r->host, sizeof r->host - 1);
    if (getrandom(&r->token, sizeof r->token, 0) != sizeof r->token)
        r->token = r->pid_namespace ^ r->pid << 32 ^ milliseconds();
    r->token |= 1;
}

tally_status tally_lock_acquire(tally_lock **lock, const tally_lock_request *request,
                                tally_lock_owner *previous)
{
    static const struct timespec pause = {.tv_nsec = 1000000000 / POLLS_PER_SECOND};
    contender c = {.request = request,
                   .mode = request->is_private ? 0600 : 0666,
                   .max_blocked_polls = POLLS_PER_SECOND / 2};
    tally_lock *l = calloc(1, sizeof *l);

    *lock = NULL;
    if (!l) return TALLY_FAIL(MEMORY, "no memory for the lock %s", request->path);
    l->file = -1;
    identify(&l->own, request->epoch);
    tally_status status = tally_path(l->fresh, "%s.new", request->path);

    if (!status) status = tally_path(l->path, "%s", request->path);
    while (!status && !(status = contend(l, &c, previous)) && l->file < 0)
        nanosleep(&pause, NULL);
    if (status) {
        free(l);
        return status;
    }
    start_heartbeat(l);
    *lock = l;
    return TALLY_OK;
}
