/* Other hosts are processes or threads with another host name.  Waits take no time, unless the owner is alive. */

#include "base/system/lock_file.h"

#include "base/file.h"
#include "support/expect.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

typedef enum lock_support { SHARED, LOCAL_ONLY, UNSUPPORTED, SUPPORTS } lock_support;

/* Besides that of POSIX: it gives another inode number; all files of a name have the same; it makes a
 * new file; it reports success, and does nothing. */
typedef enum rename_kind {
    POSIX,
    RENUMBERS,
    SHARES_NUMBER,
    COPIES,
    IS_IGNORED
} rename_kind;

static lock_support support;
static rename_kind renaming;
static thread_local const char *host = "n1";
static bool really_sleeps;
static atomic_int sleeps;
static char folder[] = "/tmp/tally-lock-XXXXXX", path[64], fresh[64];
static tally_lock_request request = {path, TALLY_LOCK_TIMEOUT};
static thread_local tally_lock_owner owner;

static void append(const char *to, const char *text)
{
    FILE *file = fopen(to, "a");

    cr_assert(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

/* ---- in the place of libc's ---- */

int flock(int fd, int operation)
{
    errno = ENOLCK;
    if (support == SHARED) return (int)syscall(SYS_flock, fd, operation);
    return support == LOCAL_ONLY ? 0 : -1;
}

int gethostname(char *name, size_t len)
{
    snprintf(name, len, "%s", host);
    return 0;
}

int nanosleep(const struct timespec *requested_time, struct timespec *remaining)
{
    sleeps++;
    return really_sleeps || !path[0]
               ? (int)syscall(SYS_nanosleep, requested_time, remaining)
               : 0;
}

int fstat(int fd, struct stat *buf)
{
    char link[32], name[128] = "";

    if (fstatat(fd, "", buf, AT_EMPTY_PATH) != 0) return -1;
    if (renaming != RENUMBERS && renaming != SHARES_NUMBER) return 0;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, name, sizeof name - 1) < 0) return -1;
    if (renaming == SHARES_NUMBER) buf->st_ino = 1;
    if (strstr(name, "/lock.new")) buf->st_ino = ~buf->st_ino;
    return 0;
}

int rename(const char *old, const char *new)
{
    char bytes[256], copy[80];

    if (renaming == IS_IGNORED) return 0;
    if (renaming != COPIES) return renameat(AT_FDCWD, old, AT_FDCWD, new);
    snprintf(copy, sizeof copy, "%s.copy", new);
    FILE *from = fopen(old, "r"), *to = fopen(copy, "w");

    cr_assert(from && to);
    fwrite(bytes, 1, fread(bytes, 1, sizeof bytes, from), to);
    cr_assert(fclose(from) + fclose(to) + unlink(old) == 0);
    return renameat(AT_FDCWD, copy, AT_FDCWD, new);
}

/* ---- fixtures ---- */

static void set_up(void)
{
    cr_assert(mkdtemp(folder) != NULL);
    snprintf(path, sizeof path, "%s/lock", folder);
    snprintf(fresh, sizeof fresh, "%s/lock.new", folder);
}

static void tear_down(void)
{
    unlink(path);
    rmdir(folder);
}

TestSuite(lock_file, .init = set_up, .fini = tear_down);

static tally_status acquire(tally_lock **lock, const char *on)
{
    host = on;
    sleeps = 0;
    return tally_lock_acquire(lock, &request, &owner);
}

/* A poll counts for 50 ms, and on a slow machine for up to a second. */
static bool has_waited(void)
{
    return sleeps >= TALLY_LOCK_TIMEOUT && sleeps <= 20 * TALLY_LOCK_TIMEOUT;
}

/* A stopped owner on n1.  Once continued, it exits with the status of its lock, and releases that. */
static pid_t suspended_owner(void)
{
    const pid_t child = fork();
    tally_lock *lock;
    int how;

    if (child == 0) {
        if (acquire(&lock, "n1")) _exit(1);
        raise(SIGSTOP);
        const tally_status status = tally_lock_check(lock);
        const bool agrees = tally_lock_confirm(lock) == status;

        tally_lock_release(&lock);
        _exit(agrees ? (int)status : 1);
    }
    cr_assert(waitpid(child, &how, WUNTRACED) == child && WIFSTOPPED(how));
    return child;
}

static int end(pid_t child, int signal)
{
    int how;

    kill(child, signal);
    cr_assert(waitpid(child, &how, 0) == child);
    return WIFEXITED(how) ? WEXITSTATUS(how) : -1;
}

/* ---- tests ---- */

Test(lock_file, a_live_owner_is_refused_by_name_from_any_host)
{
    TALLY_SCOPED_LOCK *first = NULL;
    tally_lock *second;
    char name[64];

    really_sleeps = true;
    snprintf(name, sizeof name, "process %d on host n1", getpid());
    expect_ok(acquire(&first, "n1"));
    expect_fail(acquire(&second, "n1"), BUSY, name);
    cr_assert(eq(int, sleeps, 0));
    for (support = SHARED; support < SUPPORTS; support++)
        expect_fail(acquire(&second, "n2"), BUSY, name);
    expect_ok(tally_lock_check(first));
}

Test(lock_file, a_killed_owner_is_replaced_at_once_where_that_is_known)
{
    for (support = SHARED; support < SUPPORTS; support++)
        for (int is_near = 0; is_near < 2; is_near++) {
            TALLY_SCOPED_LOCK *lock = NULL;

            end(suspended_owner(), SIGKILL);
            expect_ok(acquire(&lock, is_near ? "n1" : "n2"));
            cr_assert(is_near || support == SHARED ? sleeps == 0 : has_waited());
        }
}

Test(lock_file, a_replaced_owner_learns_of_it_and_leaves_its_successor_alone)
{
    for (support = SHARED; support < SUPPORTS; support++)
        for (int has_ended = 0; has_ended < 2; has_ended++) {
            const pid_t first = suspended_owner();
            TALLY_SCOPED_LOCK *lock = NULL;

            expect_ok(acquire(&lock, "n2"));
            cr_assert(owner.state == TALLY_OWNER_LOST && has_waited());
            if (has_ended) tally_lock_release(&lock);
            cr_assert(eq(int, end(first, SIGCONT), TALLY_BUSY));
            if (lock) expect_ok(tally_lock_check(lock));
        }
}

Test(lock_file, only_a_later_epoch_replaces_without_a_wait)
{
    TALLY_SCOPED_LOCK *lock = NULL;

    request.epoch = 7;
    request.timeout = 0;
    const pid_t first = suspended_owner();

    expect_fail(acquire(&lock, "n2"), BUSY, "host n1");
    request.epoch = 8;
    expect_ok(acquire(&lock, "n2"));
    cr_assert(sleeps == 0 && tally_lock_epoch(path) == 8);
    cr_assert(eq(int, end(first, SIGCONT), TALLY_BUSY));
}

static atomic_int winners;
static pthread_barrier_t finish;

static void *contend(void *name)
{
    TALLY_SCOPED_LOCK *lock = NULL;

    winners += acquire(&lock, name) == TALLY_OK;
    pthread_barrier_wait(&finish);
    return NULL;
}

Test(lock_file, one_of_several_contenders_wins)
{
    enum { CONTENDERS = 4, ROUNDS = 18 };

    static char name[] = "n1";
    pthread_t threads[CONTENDERS];

    request.timeout = 0;
    really_sleeps = true;
    pthread_barrier_init(&finish, NULL, CONTENDERS);
    for (int round = 0; round < ROUNDS; round++) {
        support = (lock_support)(round % SUPPORTS);
        renaming = (rename_kind)(round / SUPPORTS % COPIES);
        end(suspended_owner(), SIGKILL);
        for (int i = 0; i < CONTENDERS; i++)
            pthread_create(&threads[i], NULL, contend, name);
        for (int i = 0; i < CONTENDERS; i++)
            pthread_join(threads[i], NULL);
        cr_assert(eq(int, winners, round + 1));
    }
}

Test(lock_file, the_owner_is_known_whatever_a_rename_does_to_the_inode)
{
    for (renaming = RENUMBERS; renaming <= COPIES; renaming++)
        for (support = SHARED; support < SUPPORTS; support++) {
            const pid_t first = suspended_owner();
            TALLY_SCOPED_LOCK *lock = NULL;

            request.timeout = 0;
            expect_fail(acquire(&lock, "n1"), BUSY, "host n1");
            expect_fail(acquire(&lock, "n2"), BUSY, "host n1");
            request.timeout = TALLY_LOCK_TIMEOUT;
            expect_ok(acquire(&lock, "n2"));
            cr_assert(has_waited());
            cr_assert(eq(int, end(first, SIGCONT), TALLY_BUSY));
            expect_ok(tally_lock_check(lock));
            tally_lock_release(&lock);
            expect_ok(acquire(&lock, "n3"));
            cr_assert(eq(int, sleeps, 0));
        }
}

Test(lock_file, a_file_that_cannot_be_replaced_ends_the_attempts)
{
    tally_lock *lock;

    renaming = IS_IGNORED;
    expect_fail(acquire(&lock, "n1"), FILE, "attempts to replace it had no effect");
    renaming = POSIX;
    end(suspended_owner(), SIGKILL);
    renaming = IS_IGNORED;
    support = UNSUPPORTED;
    request.waits = true;
    expect_fail(acquire(&lock, "n2"), FILE, "attempts to replace it had no effect");
    cr_assert(not(tally_file_exists(fresh)));
}

Test(lock_file, a_copy_of_the_file_is_not_that_of_its_owner)
{
    TALLY_SCOPED_LOCK *lock = NULL;

    expect_ok(acquire(&lock, "n1"));
    expect_ok(tally_file_copy(path, path, 4096));
    expect_fail(tally_lock_check(lock), FILE, "deleted, moved or replaced");
}

Test(lock_file, a_contender_that_was_killed_blocks_nobody)
{
    TALLY_SCOPED_LOCK *lock = NULL;

    append(fresh, "");
    expect_ok(acquire(&lock, "n1"));
    cr_assert(not(tally_file_exists(fresh)));
}

Test(lock_file, a_copy_of_the_file_has_no_owner)
{
    TALLY_SCOPED_LOCK *first = NULL;
    TALLY_SCOPED_LOCK *second = NULL;

    expect_ok(acquire(&first, "n1"));
    expect_ok(tally_file_copy(path, path, 4096));
    expect_ok(acquire(&second, "n1"));
    cr_assert(eq(int, sleeps, 0));
    expect_fail(tally_lock_check(first), FILE, "deleted, moved or replaced");
}

Test(lock_file, nobody_waits_for_ever_for_a_plain_flock)
{
    TALLY_SCOPED_LOCK *lock = NULL;
    const int old = open(path, O_RDWR | O_CREAT, 0600);

    cr_assert(flock(old, LOCK_EX) == 0);
    request.waits = true;
    expect_ok(acquire(&lock, "n2"));
    cr_assert(has_waited());
    close(old);
}
