/* host.c — a program that starts MPI itself, then uses Tally: twice, and is still able
 * to use MPI after.  `mpi_host single` starts it without threads, which Tally refuses;
 * of `mpi_host away` rank 0 alone uses Tally, which cannot meet the others. */

#include "tally/collective.h"
#include "tally/comm.h"

#include <mpi.h>

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Tally limits the start only if it initializes MPI itself, and the short limit must not expire in
 * MPI_Init.  So MPI runs already, which its profiling interface hides. */
static bool hides_mpi;

int MPI_Initialized(int *started)
{
    *started = 0;
    return hides_mpi ? MPI_SUCCESS : PMPI_Initialized(started);
}

int MPI_Init_thread(int *argc, char ***argv, int required, int *provided)
{
    return hides_mpi ? PMPI_Query_thread(provided)
                     : PMPI_Init_thread(argc, argv, required, provided);
}

static tally_status body(tally_comm *c, void *context)
{
    (void)context;
    return tally_barrier(c);
}

static int report(const char *what)
{
    fprintf(stderr, "FAIL %s: %s\n", what, tally_error_sentence());
    return 1;
}

int main(int argc, char **argv)
{
    int single = argc > 1 && strcmp(argv[1], "single") == 0;
    int away = argc > 1 && strcmp(argv[1], "away") == 0;
    int provided, rank, size;

    MPI_Init_thread(&argc, &argv, single ? MPI_THREAD_SINGLE : MPI_THREAD_SERIALIZED,
                    &provided);
    MPI_Comm_rank(MPI_COMM_WORLD, &rank);
    hides_mpi = away;
    if (away && rank == 0) return (int)tally_launch("mpi:start=1", body, NULL);
    if (away) pause();
    if (provided < MPI_THREAD_SERIALIZED) {
        if (tally_launch("mpi", body, NULL) != TALLY_UNSUPPORTED)
            return report("single");
        if (!strstr(tally_error_sentence(), "needs MPI_THREAD_SERIALIZED"))
            return report("sentence");
    } else {
        for (int turn = 0; turn < 2; turn++)
            if (tally_launch("mpi", body, NULL)) return report("launch");
    }
    if (MPI_Comm_size(MPI_COMM_WORLD, &size) != MPI_SUCCESS) return report("size");
    MPI_Finalize();
    if (tally_launch("mpi", body, NULL) != TALLY_UNSUPPORTED) return report("late");
    return strstr(tally_error_sentence(), "finalized") ? 0 : report("late sentence");
}
