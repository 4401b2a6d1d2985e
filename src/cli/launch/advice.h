/* advice.h — the launcher's warnings, and its advice when mpirun fails. */

#ifndef TALLY_CLI_LAUNCH_ADVICE_H
#define TALLY_CLI_LAUNCH_ADVICE_H

#include "cli/launch/plan.h"

/* All print to standard error. */
void advise_on_plan(const launch_plan *p);
void advise_on_slow_start(const launch_plan *p);

/* errors: what mpirun and ssh have printed. */
void advise_on_failure(const launch_plan *p, const char *errors);

/* Removes a harmless warning from a piece of mpirun's standard error; returns the new length. */
size_t advice_filter(char *bytes, size_t n);

/* Ranks print it only if their launcher does not. */
#define RANK_LOSS_ADVICE                                                                  \
    "after the loss of a rank, a run that has an --output can continue from its last "    \
    "checkpoint: with train --resume RUN, or automatically under tally launch --elastic " \
    "or with --snapshot-every N; --strategy async under tally launch --survive "          \
    "continues without a dead worker"

#endif
