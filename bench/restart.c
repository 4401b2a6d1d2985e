/* restart.c — the parts of a restart that no launcher can avoid, for
 * bench/studies/elastic-goodput.
 *
 *     restart FILE BYTES    prints "ready" after MPI_Init, then the seconds of
 *
 *         save    every rank writes a checkpoint to its disk; the fastest of three
 *         copy    rank 0 sends it to the last rank, which writes it
 *         load    every rank reads it into new memory
 *
 * It uses MPI alone, and neither checks nor converts anything. */

#include <mpi.h>

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void save(const char *path, const char *bytes, size_t n)
{
    unlink(path);
    FILE *file = fopen(path, "we");

    if (!file || fwrite(bytes, 1, n, file) != n || fflush(file) ||
        fsync(fileno(file)) || fclose(file))
        MPI_Abort(MPI_COMM_WORLD, 1);
}

static void load(const char *path, size_t n)
{
    FILE *file = fopen(path, "re");
    char *bytes = malloc(n);

    if (!file || !bytes || fread(bytes, 1, n, file) != n || fclose(file))
        MPI_Abort(MPI_COMM_WORLD, 1);
    free(bytes);
}

/* The seconds since the last call, once all ranks have made this one. */
static double lap(void)
{
    static double last;
    const double before = last;

    MPI_Barrier(MPI_COMM_WORLD);
    last = MPI_Wtime();
    return last - before;
}

int main(int argc, char **argv)
{
    const int n = argc == 3 ? (int)strtol(argv[2], NULL, 10) : 0;
    char *bytes = n > 0 ? malloc((size_t)n) : NULL;
    double saving = (double)INFINITY;
    int rank, size;

    if (!bytes) {
        fputs("usage: restart FILE BYTES\n", stderr);
        return 2;
    }
    MPI_Init(&argc, &argv);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    MPI_Comm_size(MPI_COMM_WORLD, &size);
    lap();
    if (rank == 0) puts("ready");
    fflush(stdout);
    memset(bytes, 1, (size_t)n);
    for (int i = 0; i < 3; i++) {
        lap();
        save(argv[1], bytes, (size_t)n);
        saving = fmin(saving, lap());
    }
    if (rank == 0) MPI_Send(bytes, n, MPI_BYTE, size - 1, 0, MPI_COMM_WORLD);
    if (rank == size - 1) {
        MPI_Recv(bytes, n, MPI_BYTE, 0, 0, MPI_COMM_WORLD, MPI_STATUS_IGNORE);
        save(argv[1], bytes, (size_t)n);
    }
    const double copying = lap();

    load(argv[1], (size_t)n);
    const double loading = lap();

    if (rank == 0) printf("%.3f %.3f %.3f\n", saving, copying, loading);
    free(bytes);
    return MPI_Finalize();
}
