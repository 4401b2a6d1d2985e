/* auto.h — --strategy auto and async: plans a run for the shortest time. */

#ifndef TALLY_RUN_AUTO_AUTO_H
#define TALLY_RUN_AUTO_AUTO_H

#include "plan/cost/conditions.h"
#include "run/auto/trial.h"

/* Call it when the data is open and the model is not; `earlier` is how that has ended.  With
 * either strategy it sets the run's options and hosts (hosts.h), and is collective.
 *  A run that is resumed or rolled back keeps its choice. */
tally_status auto_choose(tally_run *run, tally_status earlier, const trial_ops *ops);

/* The choice for a program that has timed its own steps.  `run` has its objective, and is resolved
 * but not open.  Collective. */
tally_status auto_recommend(const tally_run *run, tally_comm *comm, double step_seconds,
                            uint64_t steps, program_costs costs, auto_choice *choice);

/* Tells the observer of a new choice. */
void auto_report(const tally_run *run);

/* What the search has chosen for a run that was opened. */
const auto_choice *auto_choice_of(const tally_run *run);

#endif
