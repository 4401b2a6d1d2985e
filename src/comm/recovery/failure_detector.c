/* failure_detector.c — a thread that detects which processes of a job have failed.
 *
 * It runs the protocol of membership.c on two sources of events:
 *
 *     datagrams    heartbeats and votes of the other processes
 *     the kernel   the end of the nearest earlier process on the same machine (a pidfd)
 *
 * The processes of a machine thus watch each other in a ring, and the thread polls
 * three descriptors whatever the size of the job.  Without pidfds (Linux before 5.3,
 * seccomp) it reads /proc each time that it wakes up. */

#include "comm/recovery/failure_detector.h"

#include "tally/collective.h"

#include "base/status.h"
#include "base/system/running_clock.h"
#include "base/system/thread.h"
#include "comm/monitor/datagram.h"
#include "comm/monitor/reachability.h"
#include "comm/recovery/membership.h"

#include <errno.h>
#include <fcntl.h>
#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { SHUTDOWN, SOCKET, PIDFD, DESCRIPTORS };

struct tally_failure_detector {
    tally_failure_detector_config config;
    tally_datagrams *channel;     /* owned */
    tally_process *processes;     /* owned */
    tally_membership *membership; /* owned */
    int watched, pidfd;           /* watched: this process itself if no other is left */
    int shutdown[2];              /* a pipe: closing its second end stops the thread */
    bool running;
    pthread_t thread;
};

static bool is_visible(const tally_failure_detector *detector, int process)
{
    return tally_process_is_visible(&detector->processes[detector->channel->me],
                                    &detector->processes[process]);
}

static bool shares_host(const tally_failure_detector *detector, int process)
{
    return detector->channel->peers[process].host ==
           detector->channel->peers[detector->channel->me].host;
}

/* ---- what the protocol calls ---- */

static void send_message(void *context, int to, const void *message, size_t bytes)
{
    const tally_failure_detector *detector = context;

    tally_datagrams_send(detector->channel, to, message, bytes);
}

static bool kill_process(void *context, int process, bool same_host_only)
{
    const tally_failure_detector *detector = context;

    return is_visible(detector, process) &&
           (!same_host_only || shares_host(detector, process)) &&
           tally_process_kill(&detector->processes[process]);
}

static void report_loss(void *context, int process)
{
    const tally_failure_detector *detector = context;

    detector->config.lost(detector->config.context, process);
}

static void report_stop(void *context, tally_status status, const char *message)
{
    const tally_failure_detector *detector = context;

    detector->config.stop(detector->config.context, status, message);
}

static const tally_membership_ops membership_ops = {send_message, kill_process,
                                                    report_loss, report_stop};

/* ---- the thread ---- */

/* Moves back in the ring to the next member on this machine. */
static void watch_next(tally_failure_detector *detector)
{
    int me = detector->channel->me, size = detector->channel->size;

    if (detector->pidfd >= 0) close(detector->pidfd);
    do
        detector->watched = (detector->watched + size - 1) % size;
    while (detector->watched != me &&
           (!is_visible(detector, detector->watched) ||
            tally_membership_is_lost(detector->membership, detector->watched)));
    detector->pidfd =
        detector->watched == me
            ? -1
            : tally_process_watch(&detector->processes[detector->watched]);
}

static bool has_ended(const tally_failure_detector *detector)
{
    return tally_process_query(&detector->processes[detector->watched]) ==
           TALLY_PROCESS_ENDED;
}

/* ended: the watched process is known to have ended. */
static void check_machine(tally_failure_detector *detector, bool ended)
{
    while (detector->watched != detector->channel->me) {
        if (ended)
            tally_membership_confirm_death(detector->membership, detector->watched);
        if (!ended &&
            !tally_membership_is_lost(detector->membership, detector->watched))
            return;
        watch_next(detector);
        ended = detector->watched != detector->channel->me && has_ended(detector);
    }
}

static void receive_messages(tally_failure_detector *detector)
{
    tally_datagram d;

    while (tally_datagrams_receive(detector->channel, &d))
        tally_membership_receive(detector->membership, d.from, d.payload, d.bytes,
                                 tally_running_seconds());
}

/* Returns 0 or an errno. */
static int wait_until(const tally_failure_detector *detector, double due,
                      struct pollfd *events)
{
    const int milliseconds = tally_running_sleep_ms(due);

    events[SHUTDOWN] = (struct pollfd){.fd = detector->shutdown[0], .events = POLLIN};
    events[SOCKET] =
        (struct pollfd){.fd = detector->channel->socket.fd, .events = POLLIN};
    events[PIDFD] = (struct pollfd){.fd = detector->pidfd, .events = POLLIN};
    if (poll(events, DESCRIPTORS, milliseconds) < 0 && errno != EINTR) return errno;
    for (int k = 0; k < DESCRIPTORS; k++)
        if (events[k].revents & POLLNVAL) return EBADF;
    return 0;
}

static void *detect(void *context)
{
    tally_failure_detector *detector = context;
    struct pollfd events[DESCRIPTORS];
    char message[128];
    int error = 0;

    watch_next(detector);
    for (bool ended = has_ended(detector); !error;) {
        check_machine(detector, ended);
        double due =
            tally_membership_tick(detector->membership, tally_running_seconds());
        if (isinf(due)) return NULL; /* the protocol has stopped this process */
        error = wait_until(detector, due, events);
        if (events[SHUTDOWN].revents & POLLHUP) return NULL;
        if (!error) receive_messages(detector);
        ended = detector->pidfd >= 0 ? events[PIDFD].revents != 0 : has_ended(detector);
    }
    snprintf(message, sizeof message, "the failure detector has failed: poll: %s",
             strerror(error));
    report_stop(detector, TALLY_NETWORK, message);
    return NULL;
}

/* ---- start and end ---- */

/* Two hosts may be namespaces of one kernel, or clones of a virtual machine that only
 * have the same boot id.  A clone's process would seem to have ended. */
static void forget_clones(tally_failure_detector *detector)
{
    for (int p = 0; p < detector->channel->size; p++)
        if (is_visible(detector, p) && !shares_host(detector, p) &&
            tally_process_query(&detector->processes[p]) == TALLY_PROCESS_ENDED)
            detector->processes[p].space = 0;
}

tally_status tally_failure_detector_start(tally_failure_detector **made,
                                          tally_datagrams *channel,
                                          tally_process *processes,
                                          const tally_failure_detector_config *config)
{
    tally_failure_detector *detector = *made = calloc(1, sizeof *detector);

    if (!detector) {
        tally_datagrams_close(channel);
        free(processes);
        return TALLY_FAIL(MEMORY, "no memory for the failure detector");
    }
    *detector = (tally_failure_detector){
        .config = *config,
        .channel = channel,
        .processes = processes,
        .watched = channel->me,
        .pidfd = -1,
        .shutdown = {-1, -1}
    };
    forget_clones(detector);
    const tally_membership_config protocol = {
        channel->me, channel->size, config->timeout, &membership_ops, detector};
    TALLY_TRY(tally_membership_open(&detector->membership, &protocol,
                                    tally_running_seconds()));
    int error = pipe2(detector->shutdown, O_CLOEXEC) != 0
                    ? errno
                    : tally_thread_start(&detector->thread, NULL, detect, detector);
    if (error)
        return TALLY_FAIL(MEMORY, "cannot start the failure detector: %s",
                          strerror(error));
    detector->running = true;
    return TALLY_OK;
}

static tally_status check_paths(tally_datagrams *channel, tally_comm *c)
{
    char message[TALLY_SENTENCE_MOST];
    tally_status status = tally_reachability_check(channel, c);

    if (status != TALLY_NETWORK || !tally_error_agreed()) return status;
    snprintf(message, sizeof message,
             "%.400s, and --snapshot-every needs them for its heartbeats: allow a "
             "range of UDP ports in the firewall and set " TALLY_UDP_PORTS
             "=FIRST-LAST, or omit --snapshot-every",
             tally_error_sentence());
    return tally_error_adopt(status, message);
}

tally_status tally_failure_detector_open(tally_failure_detector **detector,
                                         tally_comm *c,
                                         const tally_failure_detector_config *config)
{
    const tally_process self = tally_process_self();
    tally_process *processes = calloc((size_t)c->size, sizeof *processes);
    tally_datagrams *channel = NULL;
    tally_status status = tally_agree(
        c, processes ? TALLY_OK
                     : TALLY_FAIL(MEMORY, "no memory for %d processes", c->size));

    *detector = NULL;
    if (!status) status = tally_datagrams_open(&channel, c);
    if (!status) status = check_paths(channel, c);
    if (!status) status = tally_gather_all(c, &self, sizeof self, processes);
    if (!status && processes)
        return tally_agree(
            c, tally_failure_detector_start(detector, channel, processes, config));
    tally_datagrams_close(channel);
    free(processes);
    return status;
}

void tally_failure_detector_close(tally_failure_detector *detector)
{
    if (!detector) return;
    if (detector->shutdown[1] >= 0) close(detector->shutdown[1]);
    if (detector->running) pthread_join(detector->thread, NULL);
    if (detector->shutdown[0] >= 0) close(detector->shutdown[0]);
    if (detector->pidfd >= 0) close(detector->pidfd);
    tally_membership_close(detector->membership);
    tally_datagrams_close(detector->channel);
    free(detector->processes);
    free(detector);
}
