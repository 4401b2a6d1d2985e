/* sweep.h — the sizes and repetitions of a benchmark of collectives, and their percentiles. */

#ifndef TALLY_TOOLS_BENCH_SWEEP_H
#define TALLY_TOOLS_BENCH_SWEEP_H

#include "tools/console/sizes.h"

enum { BENCH_MAX_WARMUPS = 1000, BENCH_MAX_REPEATS = 10000 };

typedef struct bench_sweep {
    const char *size_text, *factor_text, *repeat_text, *warmup_text; /* of the flags */
    cli_sizes sizes;
    uint64_t warmups, repeats; /* repeats 0: see bench_sweep_repeats */
} bench_sweep;

#define BENCH_FACTOR_FLAG(sweep)                                                       \
    {                                                                                  \
        .name = "factor", .text = &(sweep).factor_text, .value = "N",                  \
        .help = "factor between the sizes of a range (4)"                              \
    }

#define BENCH_SWEEP_FLAGS(sweep)                                                       \
    BENCH_FACTOR_FLAG(sweep),                                                          \
        {.name = "warmup",                                                             \
         .text = &(sweep).warmup_text,                                                 \
         .value = "N",                                                                 \
         .help = "untimed repetitions before each measurement (2)",                    \
         .unaliased = true},                                                           \
    {                                                                                  \
        .name = "repeats", .text = &(sweep).repeat_text, .value = "N",                 \
        .help = "repetitions of each measurement (as many as fit in one second)"       \
    }

/* Parses the texts, of which only size_text is required.  Returns TALLY_OPTION. */
tally_status bench_sweep_read(bench_sweep *s);

/* The number of timed repetitions, if one takes so many seconds. */
uint64_t bench_sweep_repeats(const bench_sweep *s, double seconds, bool simulated);

/* The nearest-rank percentile of n >= 1 sorted values; percent is in [1, 100]. */
double bench_percentile(const double *sorted, size_t n, size_t percent);

#endif
