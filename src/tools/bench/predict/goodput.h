/* goodput.h — what share of the time is progress where processes fail. */

#ifndef TALLY_TOOLS_BENCH_PREDICT_GOODPUT_H
#define TALLY_TOOLS_BENCH_PREDICT_GOODPUT_H

#include "tools/bench/predict/step.h"
#include "tools/console/table.h"

/* What failures are like, in seconds. */
typedef struct bench_failures {
    double between;  /* failures of one process, on average */
    double takeover; /* until others have the ranks of a lost process, and go on */
    double restart;  /* until a job that has ended trains again */
    double save;     /* of a checkpoint */
    uint64_t guard_steps, save_steps; /* between two; 0: as many as is best */
    uint64_t learners; /* groups with local steps: a failure stops its own alone */
} bench_failures;

/* The flags that say so. */
typedef struct bench_failure_flags {
    const char *failures, *takeover, *restart, *save, *learners;
} bench_failure_flags;

#define BENCH_FAILURE_FLAGS(words)                                                     \
    {.name = "failures",                                                               \
     .text = &(words)->failures,                                                       \
     .value = "HOURS",                                                                 \
     .help = "mean time between failures of a process; predicts goodput"},             \
        {.name = "takeover",                                                           \
         .text = &(words)->takeover,                                                   \
         .value = "X",                                                                 \
         .help =                                                                       \
             "seconds until the survivors take over a failed process's ranks (1)"},    \
        {.name = "restart",                                                            \
         .text = &(words)->restart,                                                    \
         .value = "X",                                                                 \
         .help = "seconds to restart a failed job (60)"},                              \
        {.name = "save",                                                               \
         .text = &(words)->save,                                                       \
         .value = "X",                                                                 \
         .help = "seconds to save a checkpoint (10)"},                                 \
    {                                                                                  \
        .name = "learners", .text = &(words)->learners, .value = "N",                  \
        .help = "independent groups with local steps; a failure stops one (8)"         \
    }

/* losses <- what they say; without --failures `between` is 0.  Returns TALLY_OPTION. */
tally_status bench_failures_read(const bench_failure_flags *words,
                                 bench_failures *failure_model);

/* Of the time, the share that is progress: after each `interval` of it comes `cost`, behind
 * which nothing is lost; failures come by chance, `rate` a second, and stop all for `stop`
 * seconds. */
double bench_goodput(double interval, double cost, double stop, double rate);

/* The same with an interval of *steps, which is what is best where it was 0. */
double bench_goodput_steps(double step, double cost, double stop, double rate,
                           double *steps);

/* A row for so many ranks, of a process each. */
extern const cli_column bench_goodput_columns[];
void bench_goodput_write(cli_table *t, const bench_failures *l, const bench_plan *p,
                         const bench_cluster *c, int ranks);

#endif
