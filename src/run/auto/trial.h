/* trial.h — times a few gradients or steps of a run, without a network. */

#ifndef TALLY_RUN_AUTO_TRIAL_H
#define TALLY_RUN_AUTO_TRIAL_H

#include "tally/run.h"

#include "run/auto/workload.h"

/* How run.c opens and closes a run that borrows its data, has no monitors and writes nothing.
 * The caller gives it a communicator and a source, and takes the source back before the close. */
typedef struct trial_ops {
    tally_status (*open)(tally_run *trial);
    void (*close)(tally_run *trial);
} trial_ops;

/* Opens a copy of `run`, whose data is open, as one replica; `run` does not change.  A failure of the
 * copy zeroes the result, and is left for the run itself to report.  Collective. */
tally_status trial_measure(const tally_run *run, const trial_ops *ops,
                           workload *result);

/* Whether a step of an open run is one plain gradient, so that workload_measure can time it. */
bool trial_times_gradients(const tally_run *run);

/* Times the whole network of an open run, also of a pipeline.  False if that does not tell its steps.  Local. */
bool trial_measure_network(const tally_run *run, workload *w);

#endif
