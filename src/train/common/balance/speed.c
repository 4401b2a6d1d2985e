/* speed.c — the speed of each rank, for work that is divided before training starts.
 *
 * All ranks multiply matrices with their threads for the same wall time, so that a shared
 * core or a CPU quota counts as it will in training. */

#include "train/common/balance/speed.h"

#include "tally/collective.h"

#include "base/allocation.h"
#include "base/system/clock.h"
#include "comm/transport/sim/sim.h"
#include "kernels/gemm/gemm.h"

#include <math.h>

enum { SIDE = 384, VALUES = SIDE * SIDE, MAX_ATTEMPTS = 5 };

static const double duration = 0.3; /* three periods of a usual CPU quota */

/* Closer to the fastest rank than this, a difference is taken for noise. */
static const double equal_speed = 0.9;

static double simulated_speed(tally_comm *c)
{
    const double begin = tally_now(c);

    sim_delay(c, duration);
    return 1 / (tally_now(c) - begin);
}

/* The first multiplication starts the threads, and is not timed. */
static double real_speed(tally_real *matrices)
{
    const tally_product shape = {SIDE, SIDE, SIDE};
    double seconds, count = 0;

    for (size_t i = 0; i < VALUES; i++)
        matrices[i] = 1;
    tally_gemm_nt(shape, matrices, matrices, false, matrices + VALUES);
    const double begin = tally_monotonic_seconds();

    do {
        tally_gemm_nt(shape, matrices, matrices, false, matrices + VALUES);
        count++;
        seconds = tally_monotonic_seconds() - begin;
    } while (seconds < duration);
    return count / seconds;
}

tally_status balance_measure_own_speed(double *speed)
{
    TALLY_SCOPED tally_real *matrices = tally_allocate(VALUES, 2 * sizeof *matrices);

    if (!matrices) return TALLY_FAIL(MEMORY, "no memory for two matrices");
    *speed = 0;
    for (int i = 0; i < MAX_ATTEMPTS; i++) {
        const double busy = tally_thread_seconds();

        *speed = fmax(*speed, real_speed(matrices));
        if (tally_thread_seconds() - busy >= equal_speed * duration) break;
    }
    return TALLY_OK;
}

tally_status balance_measure_speeds(tally_comm *c, double *speeds)
{
    TALLY_SCOPED_ARENA arena = {0};
    tally_real *matrices = tally_arena_allocate(&arena, VALUES, 2 * sizeof *matrices);
    double fastest = 0;

    TALLY_TRY(tally_agree(c, tally_arena_check(&arena, "two matrices")));
    const double own = c->ops->spend ? simulated_speed(c) : real_speed(matrices);

    TALLY_TRY(comm_gather_all(c, &own, sizeof own, speeds));
    for (int r = 0; r < c->size; r++)
        fastest = fmax(fastest, speeds[r]);
    for (int r = 0; r < c->size; r++)
        speeds[r] = speeds[r] > equal_speed * fastest ? 1 : speeds[r] / fastest;
    return TALLY_OK;
}
