/* idle.c — preloaded by bench/switches, so that a waiting rank leaves its core to the others.
 *
 * Open MPI polls its sockets without blocking.  Between two polls MPI_Allreduce yields, and Tally
 * takes a short nap.  Here both sleep until one of those sockets is ready instead. */

#include <mpi.h>

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <time.h>

enum { MAX_SOCKETS = 256, NAP_NANOSECONDS = 10000 };

/* Those of the last poll, if none of them was ready. */
static thread_local struct pollfd idle[MAX_SOCKETS];
static thread_local nfds_t idle_count;
static thread_local bool is_reducing;
/* Since the last wait.  A request may then be complete, which only the next test shows. */
static thread_local bool was_ready;

static int await_sockets(void)
{
    if (idle_count && !was_ready)
        ppoll(idle, idle_count, &(struct timespec){0, 5000000}, NULL);
    idle_count = 0;
    was_ready = false;
    return 0;
}

int poll(struct pollfd *fds, nfds_t nfds, int timeout)
{
    const struct timespec limit = {timeout / 1000, timeout % 1000 * 1000000L};
    const int ready = ppoll(fds, nfds, timeout < 0 ? NULL : &limit, NULL);

    was_ready = was_ready || ready > 0;
    idle_count = ready == 0 && nfds <= MAX_SOCKETS ? nfds : 0;
    if (idle_count) memcpy(idle, fds, idle_count * sizeof *fds);
    return ready;
}

int sched_yield(void)
{
    return is_reducing ? await_sockets() : 0;
}

int nanosleep(const struct timespec *requested_time, struct timespec *remaining)
{
    if (requested_time->tv_sec == 0 && requested_time->tv_nsec == NAP_NANOSECONDS)
        return await_sockets();
    errno = clock_nanosleep(CLOCK_MONOTONIC, 0, requested_time, remaining);
    return errno ? -1 : 0;
}

int MPI_Allreduce(const void *sendbuf, void *recvbuf, int count, MPI_Datatype datatype,
                  MPI_Op op, MPI_Comm comm)
{
    is_reducing = true;
    const int code = PMPI_Allreduce(sendbuf, recvbuf, count, datatype, op, comm);

    is_reducing = false;
    return code;
}
