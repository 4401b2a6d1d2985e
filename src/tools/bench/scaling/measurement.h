/* measurement.h — a whole training run on some hosts, and how it compares with one host. */

#ifndef TALLY_TOOLS_BENCH_SCALING_MEASUREMENT_H
#define TALLY_TOOLS_BENCH_SCALING_MEASUREMENT_H

#include "tools/bench/account.h"

/* The measurements of one run, as rank 0 sees them. */
typedef struct scaling_run {
    int ranks;
    double seconds; /* from opening the run to its last evaluation */
    double work, link, imbalance, evaluation, start; /* of which; means over ranks */
    double samples, steps;
    double accuracy, loss; /* NAN: none */
    double busiest;        /* as in bench_account */
} scaling_run;

/* The samples on which quality is measured: "test", "validation" or "training". */
const char *scaling_quality_split(const tally_run *run);

/* Sets the accuracy and the loss of a run that has ended. */
void scaling_read_quality(const tally_run *run, scaling_run *result);

/* Trains an open run to its end.  Collective. */
tally_status scaling_measure(tally_run *run, scaling_run *result);

/* The run of median time, or the mean of the two, with the mean quality of all.  Sorts the runs by
 * their time. */
scaling_run scaling_median(scaling_run *runs, size_t count);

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

/* parts <- seconds that add up to those of the run. */
void scaling_divide(const scaling_run *run, const scaling_run *baseline,
                    double parts[SCALING_PARTS]);

#define SCALING_ACCURACY_TOLERANCE 0.005 /* absolute */
#define SCALING_LOSS_TOLERANCE     0.02  /* relative; where there is no accuracy */

bool scaling_keeps_quality(const scaling_run *run, const scaling_run *baseline);

#endif
