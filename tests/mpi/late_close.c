/* late_close.c — a program that ends MPI while it has Tally's objects open.  `mpi_late_close close`
 * closes them afterwards, and `mpi_late_close never` does not. */

#include "tally/collective.h"
#include "tally/dist_optimizer.h"
#include "tally/process_group.h"
#include "tally/sync.h"

#include <mpi.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LENGTH = 256, STEPS = 3, STRATEGIES = 3 };

static tally_real weights[STRATEGIES][LENGTH];

static void check(bool holds, const char *what)
{
    if (holds) return;
    fprintf(stderr, "FAIL %s: %s\n", what, tally_error_sentence());
    exit(1);
}

static tally_status train(tally_dist_optimizer **o, tally_comm *c, const char *strategy,
                          tally_real *w)
{
    TALLY_TRY(tally_dist_optimizer_new(o));
    TALLY_TRY(tally_dist_optimizer_set(*o, "strategy", strategy));
    TALLY_TRY(tally_dist_optimizer_add(*o, "w", TALLY_WEIGHT, 1, (size_t[]){LENGTH}));
    TALLY_TRY(tally_dist_optimizer_open(*o, c, w));
    for (int step = 0; step < STEPS; step++)
        TALLY_TRY(tally_dist_optimizer_step(*o, 0.1, (tally_real[LENGTH]){1}, w));
    return tally_dist_optimizer_finish(*o, w);
}

static tally_status exchange(tally_sync **s, tally_comm *c, tally_real **mean)
{
    tally_real *g;

    TALLY_TRY(tally_sync_new(s));
    TALLY_TRY(tally_sync_add(*s, "w", TALLY_WEIGHT, 1, (size_t[]){LENGTH}));
    TALLY_TRY(tally_sync_open(*s, c));
    TALLY_TRY(tally_sync_begin(*s, 0.1, &g));
    for (int i = 0; i < LENGTH; i++)
        g[i] = 1;
    TALLY_TRY(tally_sync_ready(*s, 0));
    return tally_sync_finish(*s, mean);
}

int main(int argc, char **argv)
{
    static const char *const strategies[STRATEGIES] = {"allreduce", "vote", "async"};
    tally_dist_optimizer *optimizers[STRATEGIES] = {0};
    tally_comm *c;
    tally_sync *s = NULL;
    tally_pg_world *world;
    tally_real *mean = NULL;
    int level;

    MPI_Init_thread(&argc, &argv, MPI_THREAD_MULTIPLE, &level);
    check(!tally_comm_open(&c, "mpi:progress=thread"), "open");
    for (int i = 0; i < STRATEGIES; i++)
        check(!train(&optimizers[i], c, strategies[i], weights[i]), strategies[i]);
    check(!exchange(&s, c, &mean) && mean, "exchange");
    check(!tally_pg_world_open(&world, c, 0, NULL, NULL), "world");
    const tally_real before = mean[0];

    MPI_Finalize();
    check(before > 0 && mean[0] == before, "the mean stays readable");
    if (strcmp(argv[1], "never") == 0) return 0;
    check(tally_barrier(c) == TALLY_UNSUPPORTED, "a late barrier is refused");
    check(tally_pg_world_close(world) == TALLY_UNSUPPORTED,
          "the world cannot wait for others");
    tally_sync_close(s);
    for (int i = 0; i < STRATEGIES; i++)
        tally_dist_optimizer_close(optimizers[i]);
    tally_comm_close(c);
    return 0;
}
