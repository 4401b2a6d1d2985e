/* observe.h — what happens around the steps: metrics, evaluation, checkpoints. */

#ifndef TALLY_RUN_OBSERVE_H
#define TALLY_RUN_OBSERVE_H

#include "tally/run.h"

/* run->after_step: see tally/run.h.  Collective. */
tally_status tally_observe_step(tally_run *run, const tally_score *score, double rate,
                                bool stop);

/* Whether something that happens every so many steps, or with 0 once an epoch, happens after
 * this one.  Local. */
bool tally_observe_due(const tally_run *run, uint64_t every);

/* run->metric: see tally/run.h.  Local. */
tally_status tally_observe_metric(tally_run *run, const char *name, double value);

#endif
