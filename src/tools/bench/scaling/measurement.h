/* measurement.h — a whole training run on some hosts, and how it compares with one host. */

#ifndef TALLY_TOOLS_BENCH_SCALING_MEASUREMENT_H
#define TALLY_TOOLS_BENCH_SCALING_MEASUREMENT_H

#include "tools/bench/runner/results.h"

/* Trains an open run to its end.  Rank 0 adds the result, with `seconds` from opening the run to its
 * last evaluation, and the parts of those.  Collective. */
tally_status scaling_measure(tally_run *run, json_t *result);

/* A number of the run of median time. */
double scaling_median(const json_t *runs, const char *key);

enum {
    SCALING_IDEAL,
    SCALING_EXTRA_SAMPLES,
    SCALING_LINK,
    SCALING_FIXED,
    SCALING_IMBALANCE,
    SCALING_EVALUATION,
    SCALING_START,
    SCALING_OTHER,
    SCALING_PARTS
};

/* parts <- seconds that add up to the median of the runs. */
void scaling_divide(const json_t *runs, const json_t *baseline,
                    double parts[SCALING_PARTS]);

#define SCALING_ACCURACY_TOLERANCE 0.005 /* absolute */
#define SCALING_LOSS_TOLERANCE     0.02  /* relative; where there is no accuracy */

bool scaling_keeps_quality(const json_t *runs, const json_t *baseline);

#endif
