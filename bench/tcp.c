/* tcp.c — two ranks exchange a message after an idle period, for bench/studies/tcp.
 *
 *     tcp BYTES IDLE_MS ROUNDS NAP_US    prints the median, mean and maximum in ms
 *
 * It uses MPI alone, so that Tally's own MPI settings do not apply. */

#include <mpi.h>

#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { WARM_UP = 4, MAX_ROUNDS = 1000, MAX_SKEW_US = 500000 };

static int compare(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;

    return (x > y) - (x < y);
}

static void exchange(char *buffer, int bytes, int peer, useconds_t nap)
{
    MPI_Request requests[2];
    MPI_Status statuses[2];
    int done = 0;

    MPI_Irecv(buffer + bytes, bytes, MPI_BYTE, peer, 0, MPI_COMM_WORLD, &requests[0]);
    MPI_Isend(buffer, bytes, MPI_BYTE, peer, 0, MPI_COMM_WORLD, &requests[1]);
    while (nap && !done) {
        for (int poll = 0; poll < 8 && !done; poll++)
            MPI_Testall(2, requests, &done, statuses);
        if (!done) usleep(nap);
    }
    MPI_Waitall(2, requests, statuses);
}

/* Two ranks that spin on one CPU would measure the scheduler. */
static void bind_to_cpu(int cpu)
{
    cpu_set_t set;

    CPU_ZERO(&set);
    CPU_SET((size_t)cpu, &set);
    sched_setaffinity(0, sizeof set, &set);
}

int main(int argc, char **argv)
{
    static double times[MAX_ROUNDS];
    double sum = 0;
    int rank;

    if (argc != 5) return 2;
    int bytes = atoi(argv[1]), idle = atoi(argv[2]), rounds = atoi(argv[3]);
    if (rounds < 1 || rounds > MAX_ROUNDS) return 2;
    char *buffer = calloc(2, (size_t)bytes);
    if (!buffer) return 1;
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    useconds_t nap = (useconds_t)atoi(argv[4]);
    if (!nap) bind_to_cpu(rank);
    for (int round = -WARM_UP; round < rounds; round++) {
        if (idle && round >= 0) usleep(1000 * (useconds_t)idle);
        double start = MPI_Wtime();
        exchange(buffer, bytes, 1 - rank, nap);
        if (round >= 0) times[round] = 1e3 * (MPI_Wtime() - start);
    }
    /* The ranks' mean cancels their offset in time. */
    MPI_Allreduce(MPI_IN_PLACE, times, rounds, MPI_DOUBLE, MPI_SUM, MPI_COMM_WORLD);
    qsort(times, (size_t)rounds, sizeof *times, compare);
    for (int round = 0; round < rounds; round++)
        sum += times[round];
    if (rank == 0)
        printf("%.2f %.2f %.2f\n", times[rounds / 2] / 2, sum / rounds / 2,
               times[rounds - 1] / 2);
    fflush(stdout);
    free(buffer);
    /* MPICH 4.0 over UCX deadlocks if a rank finalizes while the other still polls. */
    usleep(MAX_SKEW_US);
    return MPI_Finalize();
}
