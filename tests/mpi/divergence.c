/* divergence.c — a program whose gradient is not finite in the second step.  It tries to go on,
 * closes its objects, and exits with the status.
 *
 *     divergence COMM sync|optimizer COMPRESSOR RANK|all */

#include "tally/dist_optimizer.h"
#include "tally/sync.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { TENSORS = 6, VALUES = 4096, LENGTH = TENSORS * VALUES, STEPS = 50 };

static const char *const names[TENSORS] = {"a", "b", "c", "d", "e", "f"};
static const size_t shape[] = {VALUES};
static bool diverges;

/* The NaN lies in the slice of the host's first rank. */
static void write_gradient(tally_real *g, int step)
{
    for (int i = 0; i < LENGTH; i++)
        g[i] = (tally_real)(i % 7 - 3);
    for (int i = 0; diverges && step > 0 && i < LENGTH; i += VALUES)
        g[i] = (tally_real)NAN;
}

/* The pauses give a progress thread the chance to run the callbacks. */
static tally_status sync_step(tally_sync *s, int step)
{
    tally_real *g;

    TALLY_TRY(tally_sync_begin(s, 0.1, &g));
    write_gradient(g, step);
    for (size_t i = TENSORS; i-- > 0;) {
        TALLY_TRY(tally_sync_ready(s, i));
        nanosleep(&(struct timespec){.tv_nsec = 2000000}, NULL);
    }
    return tally_sync_finish(s, &g);
}

static tally_status report(tally_status status)
{
    if (status) fprintf(stderr, "%s\n", tally_error_sentence());
    return status;
}

static tally_status run_sync(tally_comm *c, const char *compressor)
{
    tally_status status = TALLY_OK;
    tally_sync *s;
    tally_real *g;

    TALLY_TRY(tally_sync_new(&s));
    TALLY_TRY(tally_sync_set(s, "exchange", "gather:levels=2"));
    TALLY_TRY(tally_sync_set(s, "compression", compressor));
    TALLY_TRY(tally_sync_set(s, "bucket", "16"));
    for (int i = 0; i < TENSORS; i++)
        TALLY_TRY(tally_sync_add(s, names[i], TALLY_WEIGHT, 1, shape));
    TALLY_TRY(tally_sync_open(s, c));
    for (int step = 0; !status && step < STEPS; step++)
        status = report(sync_step(s, step));
    if (sync_step(s, 0) != status || tally_sync_finish(s, &g) != status) abort();
    TALLY_TRY(tally_sync_end(s));
    tally_sync_close(s);
    return status;
}

static tally_status run_optimizer(tally_comm *c, const char *compressor)
{
    static tally_real w[LENGTH], g[LENGTH];
    tally_status status = TALLY_OK;
    tally_dist_optimizer *o;

    TALLY_TRY(tally_dist_optimizer_new(&o));
    TALLY_TRY(tally_dist_optimizer_set(o, "exchange", "gather:levels=2"));
    TALLY_TRY(tally_dist_optimizer_set(o, "compression", compressor));
    TALLY_TRY(tally_dist_optimizer_set(o, "bucket", "16"));
    for (int i = 0; i < TENSORS; i++)
        TALLY_TRY(tally_dist_optimizer_add(o, names[i], TALLY_WEIGHT, 1, shape));
    TALLY_TRY(tally_dist_optimizer_open(o, c, w));
    for (int step = 0; !status && step < STEPS; step++) {
        write_gradient(g, step);
        status = report(tally_dist_optimizer_step(o, 0.1, g, w));
    }
    if (tally_dist_optimizer_step(o, 0.1, g, w) != status) abort();
    tally_dist_optimizer_close(o);
    return status;
}

int main(int argc, char **argv)
{
    tally_comm *c;

    if (argc != 5 || report(tally_comm_open(&c, argv[1]))) return 1;
    diverges = strcmp(argv[4], "all") == 0 || strtol(argv[4], NULL, 10) == c->rank;
    const tally_status status =
        strcmp(argv[2], "sync") == 0 ? run_sync(c, argv[3]) : run_optimizer(c, argv[3]);

    tally_comm_close(c);
    return (int)status;
}
