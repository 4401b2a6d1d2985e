/* measurement.h — gives the cost model (plan/cost) the conditions of a run, and their timings.  Local. */

#ifndef TALLY_RUN_AUTO_MEASUREMENT_H
#define TALLY_RUN_AUTO_MEASUREMENT_H

#include "comm/transport/sim/sim.h"
#include "plan/cost/prediction.h"

/* Without timings, for the ranks of a run whose trainer and data are open. */
auto_conditions auto_conditions_of(const settings *request, const tally_run *run);

/* auto_assess_methods, with timings on a rank of `clock`, which may be NULL. */
tally_status auto_time_methods(auto_conditions *c, const tally_comm *clock);

/* Predicts the time for options that no search has chosen, on all hosts.  c needs only its
 * load; the rest is timed as in auto_time_methods. */
auto_plan auto_predict_given(auto_conditions c, const tally_config *o,
                             const tally_comm *clock);

/* Only those timings, as the method AUTO_SERVER or AUTO_EXACT. */
tally_status auto_time_given(auto_conditions *c, const tally_config *o,
                             const tally_comm *clock);

/* The terms of that prediction which the modeled clock charges an open run.  Local. */
sim_charges auto_charges(const tally_run *run);

#endif
