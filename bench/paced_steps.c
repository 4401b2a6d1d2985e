/* paced_steps.c — `tally` with one training step for each line of its input, so that
 * bench/critical-path can alternate the steps of runs with different numbers of threads.
 *
 * After a step it multiplies matrices of 1024 x 1024 for about as long, and prints the seconds
 * of the step and of one multiplication.  It exits at the end of the input. */

#include "tally/layout.h"

#include "base/system/clock.h"
#include "kernels/gemm/gemm.h"
#include "train/common/loop/loop.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { SIDE = 1024, VALUES = SIDE * SIDE };

static double step_begin;

static double time_multiplication(double seconds)
{
    static tally_real *matrices;
    size_t count = 0;

    if (!matrices) matrices = tally_allocate(3 * (size_t)VALUES, sizeof *matrices);
    if (!matrices) exit(1);
    for (size_t i = 0; i < 2 * (size_t)VALUES; i++)
        matrices[i] = (tally_real)(i % 7);
    const double begin = tally_monotonic_seconds();

    for (; tally_monotonic_seconds() < begin + seconds; count++)
        tally_gemm_nn((tally_product){SIDE, SIDE, SIDE}, matrices, matrices + VALUES,
                      false, matrices + 2 * (size_t)VALUES);
    return (tally_monotonic_seconds() - begin) / (double)count;
}

/* NOLINTBEGIN(*reserved-identifier): the linker's names */
#define WRAPS(name) typeof(name) __wrap_##name, __real_##name

WRAPS(train_loop_begin_step);
WRAPS(train_loop_end_step);

void __wrap_train_loop_begin_step(train_loop *l, bool agrees)
{
    if (getchar() == EOF) _Exit(0);
    step_begin = tally_monotonic_seconds();
    __real_train_loop_begin_step(l, agrees);
}

void __wrap_train_loop_end_step(train_loop *l)
{
    __real_train_loop_end_step(l);
    const double seconds = tally_monotonic_seconds() - step_begin;

    printf("%g %g\n", seconds, time_multiplication(fmin(fmax(seconds, 0.01), 1)));
    fflush(stdout);
}

/* NOLINTEND(*reserved-identifier) */
