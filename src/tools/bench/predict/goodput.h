/* goodput.h — the share of the time that training makes progress when processes fail. */

#ifndef TALLY_TOOLS_BENCH_PREDICT_GOODPUT_H
#define TALLY_TOOLS_BENCH_PREDICT_GOODPUT_H

#include "tools/bench/predict/step.h"
#include "tools/console/table.h"

/* The failure model; times in seconds. */
typedef struct bench_failures {
    double between;      /* mean time between failures of one process */
    double restart;      /* until a failed job trains again */
    double save;         /* of a checkpoint */
    uint64_t save_steps; /* between two saves; 0: the optimum */
} bench_failures;

/* The values of the flags; NULL: not given. */
typedef struct bench_failure_flags {
    const char *failures, *restart, *save;
} bench_failure_flags;

/* Parses the flags; without --failures, `between` is 0.  Returns TALLY_OPTION. */
tally_status bench_failures_read(const bench_failure_flags *words,
                                 bench_failures *failure_model);

/* Goodput when each `interval` of training is followed by a save that takes `cost`.
 * Failures are a Poisson process with `rate` per second, and each stops training for
 * `stop` seconds. */
double bench_goodput(double interval, double cost, double stop, double rate);

/* Goodput with an interval of *steps steps; 0 is replaced by the optimum. */
double bench_goodput_steps(double step, double cost, double stop, double rate,
                           double *steps);

/* Writes the row for this number of ranks, with one process per rank. */
extern const cli_column bench_goodput_columns[];
void bench_goodput_write(cli_table *t, const bench_failures *l, const bench_plan *p,
                         const bench_cluster *c, int ranks);

#endif
