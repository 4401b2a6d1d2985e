/* measure.c — times one kernel and writes its row of the table.
 *
 * A row is the median over blocks of runs; a block is long enough for the clock. */

#include "base/system/clock.h"
#include "tools/bench/kernel/kernel.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>

enum { BLOCKS_LEAST = 3 };

static const double block_seconds = 50e-6;

tally_span kernel_all(void)
{
    return (tally_span){0, KERNEL_WEIGHTS};
}

/* *seconds <- the mean time of `runs` runs. */
static tally_status run_block(kernel *k, uint64_t runs, double *seconds)
{
    double begin = tally_monotonic_seconds();

    *seconds = 0;
    for (uint64_t i = 0; i < runs; i++)
        TALLY_TRY(k->run(k));
    *seconds = (tally_monotonic_seconds() - begin) / (double)runs;
    return TALLY_OK;
}

static tally_status time_blocks(kernel *k, bench_times *t)
{
    kernel_bench *b = k->on;
    double once;

    TALLY_TRY(run_block(k, 1, &once));
    TALLY_TRY(run_block(k, 1, &once));
    uint64_t runs = 1 + (uint64_t)(block_seconds / fmax(once, 1e-9));
    double fit = b->seconds / fmax(once * (double)runs, 1e-9);
    size_t blocks =
        (size_t)fmin(fmax(fit, (double)BLOCKS_LEAST), (double)KERNEL_BLOCKS_MOST);
    for (size_t i = 0; i < blocks; i++)
        TALLY_TRY(run_block(k, runs, &b->times[i]));
    *t = bench_summary(b->times, blocks);
    return TALLY_OK;
}

tally_status kernel_measure(kernel *k, const char *format, ...)
{
    cli_table *table = &k->on->table;
    bool computes = k->flops > 0;
    double machine = computes ? k->on->gemm : k->on->memory.copy;
    bench_times t = {0};
    char name[32];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(name, sizeof name, format, arguments);
    va_end(arguments);
    if (!*k->shape) snprintf(k->shape, sizeof k->shape, "%zu", k->values);
    TALLY_TRY(time_blocks(k, &t));
    double rate = (computes ? k->flops : k->bytes) / t.median;
    cli_table_text(table, k->on->group);
    cli_table_text(table, name);
    cli_table_text(table, k->shape);
    bench_write_times(table, t);
    cli_table_number(table, rate / 1e9);
    cli_table_text(table, computes ? "GFLOP/s" : "GB/s");
    cli_table_number(table, rate / machine);
    cli_table_number(table, k->values ? k->bytes / (double)k->values : (double)NAN);
    return TALLY_OK;
}
