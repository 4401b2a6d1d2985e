/* lifeline.c — a thread that knows which processes of a job are still there.
 *
 *     on this machine    the kernel tells of each end, by a file descriptor (pidfd)
 *     elsewhere          each process says in a datagram that it is there, five times in
 *                        `patience`, to the next one that is left; and whom it has lost
 *
 * What one has found out all others hear, so that they come to the same survivors.  A
 * process that was given up, because it was stopped or cut off for too long, is ended, or
 * hears it and ends itself: its ranks live elsewhere by then. */

#include "comm/lifeline.h"

#include "tally/collective.h"

#include "base/thread.h"
#include "comm/datagram.h"
#include "num/topology.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { TOLD = 16 /* lost processes in a datagram, the last ones */ };

typedef struct relative { /* what a process tells of itself at the start */
    tally_ear ear;
    int32_t pid;
    uint64_t machine; /* where pid is a number */
    uint64_t nonce;   /* process 0's is everyone's */
} relative;

typedef struct sign {
    uint64_t nonce;
    int32_t from, count;
    int32_t lost[TOLD];
} sign;

struct tally_lifeline {
    int me, size;
    double patience;
    void (*lost)(void *context, int process);
    void *context;
    relative *all; /* owned */
    bool *gone;    /* owned */
    sign mine;
    struct pollfd *watched; /* owned: a bell, a socket, then each process; -1: none */
    int bell;               /* the other end of the first */
    double heard;           /* when the one before me was heard last */
    int before;             /* who that was */
    pthread_t thread;
};

static double now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + 1e-9 * (double)t.tv_nsec;
}

/* The nearest process that is left, in steps of 1 or -1; this one when it is alone. */
static int neighbour_of(const tally_lifeline *l, int step)
{
    int p = l->me;

    do
        p = (p + step + l->size) % l->size;
    while (p != l->me && l->gone[p]);
    return p;
}

static void tell(const tally_lifeline *l, int to)
{
    if (to == l->me) return;
    tally_ear_tell(l->watched[1].fd, &l->all[to].ear,
                   l->all[to].machine == l->all[l->me].machine, &l->mine,
                   sizeof l->mine);
}

static void lose(tally_lifeline *l, int process)
{
    if (process == l->me) _exit(TALLY_ABORTED); /* others have its ranks */
    if (process < 0 || process >= l->size || l->gone[process]) return;
    int *fd = &l->watched[2 + process].fd;
    l->gone[process] = true;
    l->mine.lost[l->mine.count++ % TOLD] = process;
    if (*fd >= 0) {
        syscall(SYS_pidfd_send_signal, *fd, SIGKILL, NULL, 0); /* one that is stopped */
        close(*fd);
    }
    *fd = -1;
    for (int p = 0; p < l->size; p++)
        if (!l->gone[p]) tell(l, p);
    l->lost(l->context, process);
}

static void hear(tally_lifeline *l)
{
    sign s;

    while (recv(l->watched[1].fd, &s, sizeof s, 0) == (ssize_t)sizeof s) {
        if (s.nonce != l->mine.nonce) continue;
        if (s.from == neighbour_of(l, -1)) l->heard = now();
        for (int i = 0; i < s.count && i < TOLD; i++)
            lose(l, s.lost[i]);
    }
}

/* Who was asleep itself has not listened. */
static void listen_for(tally_lifeline *l, double since)
{
    int before = neighbour_of(l, -1);
    double time = now();

    if (before != l->before || time - since > l->patience / 2) l->heard = time;
    l->before = before;
    if (before != l->me && time - l->heard > l->patience) lose(l, before);
}

/* Signs go by the clock: one for each that is heard would race round and round. */
static void *watch(void *context)
{
    tally_lifeline *l = context;
    int count = 2 + l->size;

    for (double since = now(), due = since;; since = now()) {
        if (since >= due) {
            tell(l, neighbour_of(l, 1));
            due = since + fmin(l->patience / 5, 3600);
        }
        int pause = (int)(1000 * (due - since)) + 1;

        if (poll(l->watched, (nfds_t)count, pause) < 0 && errno != EINTR) return NULL;
        if (l->watched[0].revents) return NULL;
        if (l->watched[1].revents) hear(l);
        for (int p = 0; p < l->size; p++)
            if (l->watched[2 + p].fd >= 0 && l->watched[2 + p].revents) lose(l, p);
        listen_for(l, since);
    }
}

static void introduce(tally_lifeline *l, relative *mine)
{
    struct stat space;
    tally_place place;

    l->watched[1] = (struct pollfd){.fd = tally_ear_open(&mine->ear), .events = POLLIN};
    mine->pid = (int32_t)getpid();
    tally_topology_place(&place);
    if (stat("/proc/self/ns/pid", &space) == 0)
        mine->machine = place.machine ^ (uint64_t)space.st_ino;
    if (getrandom(&mine->nonce, sizeof mine->nonce, GRND_NONBLOCK) < 0)
        mine->nonce = (uint64_t)(1e9 * now());
}

static tally_status start(tally_lifeline *l)
{
    int bell[2];

    if (pipe2(bell, O_CLOEXEC | O_NONBLOCK) != 0)
        return TALLY_FAIL(MEMORY, "no pipe to watch processes: %s", strerror(errno));
    l->watched[0] = (struct pollfd){.fd = bell[0], .events = POLLIN};
    l->bell = bell[1];
    for (int p = 0; p < l->size; p++)
        if (p != l->me && l->all[p].machine == l->all[l->me].machine)
            l->watched[2 + p] = (struct pollfd){
                .fd = (int)syscall(SYS_pidfd_open, l->all[p].pid, 0), .events = POLLIN};
    l->before = l->me; /* whoever it is has not been heard yet */
    l->mine = (sign){.nonce = l->all[0].nonce, .from = l->me};
    int code = tally_thread_start(&l->thread, NULL, watch, l);
    if (!code) return TALLY_OK;
    close(l->bell);
    l->bell = -1;
    return TALLY_FAIL(MEMORY, "no thread to watch processes: %s", strerror(code));
}

tally_status tally_lifeline_open(tally_lifeline **made, tally_comm *c, double patience,
                                 void (*lost)(void *context, int process),
                                 void *context)
{
    tally_lifeline *l = calloc(1, sizeof *l);
    size_t size = (size_t)c->size;
    relative mine = {.pid = 0};

    *made = l;
    if (l) {
        *l = (tally_lifeline){.me = c->rank,
                              .size = c->size,
                              .patience = patience,
                              .lost = lost,
                              .context = context,
                              .bell = -1,
                              .all = calloc(size, sizeof *l->all),
                              .gone = calloc(size, sizeof *l->gone),
                              .watched = calloc(size + 2, sizeof *l->watched)};
        for (size_t i = 0; l->watched && i < size + 2; i++)
            l->watched[i].fd = -1;
    }
    bool fits = l && l->all && l->gone && l->watched;
    tally_status status = tally_agree(
        c, fits ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for %d processes", c->size));
    if (status || !fits) return status;
    introduce(l, &mine);
    TALLY_TRY(tally_gather_all(c, &mine, sizeof mine, l->all));
    return tally_agree(c, start(l));
}

void tally_lifeline_close(tally_lifeline *l)
{
    if (!l) return;
    if (l->bell >= 0) {
        close(l->bell);
        pthread_join(l->thread, NULL);
    }
    for (int i = 0; l->watched && i < l->size + 2; i++)
        if (l->watched[i].fd >= 0) close(l->watched[i].fd);
    free(l->watched);
    free(l->gone);
    free(l->all);
    free(l);
}
