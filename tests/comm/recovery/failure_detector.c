/* The failure detector needs few descriptors, and reports its own failure. */

#include "comm/recovery/failure_detector.h"

#include "comm/monitor/datagram.h"
#include "comm/transport/virtual/mux.h"
#include "support/expect.h"

#include <poll.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PROCESSES = 4096 };

static sem_t event;
static atomic_int losses, last_lost;
static tally_status stop_status;
static char stop_message[256];

static void on_loss(void *context, int process)
{
    (void)context;
    last_lost = process;
    losses++;
    sem_post(&event);
}

static void on_stop(void *context, tally_status status, const char *message)
{
    (void)context;
    stop_status = status;
    snprintf(stop_message, sizeof stop_message, "%s", message);
    sem_post(&event);
}

/* A child that lives until it is killed or the test ends. */
static tally_process spawn(void)
{
    tally_process child;
    int ends[2];

    cr_assert(eq(int, socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0));
    if (fork() == 0) {
        close(ends[0]);
        child = tally_process_self();
        _exit(write(ends[1], &child, sizeof child) < 0 || read(ends[1], &child, 1) < 0);
    }
    close(ends[1]);
    cr_assert(eq(sz, read(ends[0], &child, sizeof child), sizeof child));
    return child;
}

static void limit_descriptors(rlim_t count)
{
    struct rlimit limit;

    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = count < limit.rlim_max ? count : limit.rlim_max;
    cr_assert(eq(int, setrlimit(RLIMIT_NOFILE, &limit), 0));
}

/* Process 0 of a job on one machine.  `last` is the last process, `rest` stands for all
 * between, and `sink` gets their datagrams. */
static tally_failure_detector *start(tally_process rest, tally_process last,
                                     tally_udp *sink, double timeout)
{
    const tally_failure_detector_config terms = {timeout, on_loss, on_stop, NULL};
    tally_process *processes = calloc(PROCESSES, sizeof *processes);
    tally_datagrams *channel;
    tally_failure_detector *l;

    sem_init(&event, 0, 0);
    expect_ok(tally_udp_open(sink, (tally_port_range){0, 0}, true));
    expect_ok(tally_datagrams_create(&channel, 0, PROCESSES));
    expect_ok(tally_udp_open(&channel->socket, (tally_port_range){0, 0}, true));
    for (int p = 0; processes && p < PROCESSES; p++) {
        processes[p] = p == 0 ? tally_process_self() : p < PROCESSES - 1 ? rest : last;
        channel->peers[p].port = sink->port;
    }
    expect_ok(tally_failure_detector_start(&l, channel, processes, &terms));
    return l;
}

Test(failure_detector, notices_each_death_among_4096_processes_with_1024_descriptors,
     .timeout = 120)
{
    tally_process rest = spawn(), last = spawn();
    tally_udp sink;

    limit_descriptors(1024);
    tally_failure_detector *l = start(rest, last, &sink, 3600);
    kill((pid_t)last.pid, SIGKILL);
    sem_wait(&event);
    cr_assert(eq(int, last_lost, PROCESSES - 1), "%s", stop_message);
    cr_assert(eq(int, tally_process_query(&rest), TALLY_PROCESS_RUNNING));
    kill((pid_t)rest.pid, SIGKILL);
    for (int k = 2; k < PROCESSES && !stop_status; k++)
        sem_wait(&event);
    tally_failure_detector_close(l);
    cr_assert(eq(int, losses, PROCESSES - 1));
    cr_assert(eq(int, stop_status, TALLY_OK), "%s", stop_message);
}

/* poll fails with EINVAL when it is given more entries than the limit. */
Test(failure_detector, reports_its_own_failure, .timeout = 120)
{
    tally_process others = spawn();
    tally_udp sink;

    limit_descriptors(1024);
    tally_failure_detector *l = start(others, others, &sink, 3600);
    limit_descriptors(2);
    kill((pid_t)others.pid, SIGKILL); /* wakes the thread */
    do
        sem_wait(&event);
    while (!stop_status);
    limit_descriptors(1024);
    tally_failure_detector_close(l);
    cr_assert(eq(int, stop_status, TALLY_NETWORK));
    cr_assert_not_null(strstr(stop_message, "the failure detector has failed"));
}

Test(failure_detector, a_later_process_with_the_same_pid_is_not_killed)
{
    tally_process child = spawn(), earlier = child;
    int status;

    earlier.started--;
    cr_assert(eq(int, tally_process_query(&earlier), TALLY_PROCESS_ENDED));
    cr_assert(tally_process_kill(&earlier));
    kill((pid_t)child.pid, SIGSTOP);
    waitpid((pid_t)child.pid, &status, WUNTRACED);
    cr_assert(eq(int, tally_process_query(&child), TALLY_PROCESS_STOPPED));
    cr_assert(tally_process_kill(&child));
    waitpid((pid_t)child.pid, &status, 0);
    cr_assert(eq(int, tally_process_query(&child), TALLY_PROCESS_ENDED));
}

/* 32767 is all that MPI promises; each loss takes as many tags again. */
Test(failure_detector, losses_beyond_the_tags_of_the_mpi_are_refused)
{
    expect_ok(tally_mux_check_tags(0, 32767));
    expect_fail(tally_mux_check_tags(1, 32767), UNSUPPORTED, "MPI_TAG_UB = 32767");
    expect_ok(tally_mux_check_tags(255, (1 << 23) - 1));
    expect_fail(tally_mux_check_tags(256, (1 << 23) - 1), UNSUPPORTED, "without 256");
}
