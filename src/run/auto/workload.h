/* workload.h — measures what one rank computes in a run.  All functions are local. */

#ifndef TALLY_RUN_AUTO_WORKLOAD_H
#define TALLY_RUN_AUTO_WORKLOAD_H

#include "plan/cost/rates.h"
#include "plan/cost/workload.h"

enum { WORKLOAD_MAX_TIMED = 5 };

/* Sorts the seconds of timed gradients, notes the late ones, and returns their median. */
double workload_take_times(workload *w, double *seconds, size_t count);

/* The FLOP/s of a simulated rank, by --trainer.flops. */
double workload_flops(const tally_run *run);

/* The seconds of --trainer.nap on this rank, which a workload counts as part of its update. */
double workload_sleep(const tally_run *run);

/* The rates of this rank under the modeled clock; infinite if only gradients take time. */
rank_rates workload_rates(const tally_run *run);

/* Only the sizes of an open run's model, without any time. */
workload workload_of_model(const tally_run *run);

/* The workload of an open run whose steps take so long, at its own batch size. */
workload workload_of_steps(const tally_run *run, double gradient);

/* Times gradients of an open run without a pipeline, on about so many samples in all.  Its weights
 * and buffers stay as they are.  A network that is only described gets the speed of a matrix product. */
tally_status workload_measure(const tally_run *run, double samples, rank_rates rates,
                              workload *w);

/* Turns the workload of the whole network into that of the replicas of a run's pipeline, whose
 * step includes the stages' waiting for each other. */
tally_status workload_split(workload *w, const tally_run *run);

/* The mean of steps [first, end) of a run under ADMM or layerwise on that network; zero if unknown. */
step_cost workload_layer_cost(const workload *w, const tally_run *run,
                              tally_network network, uint64_t first, uint64_t end);

/* Sets the rows that are evaluated in each epoch, for a run with these options. */
void workload_count_evaluations(workload *w, const tally_run *run,
                                const tally_config *o);

/* The sizes of an objective, with the default rank of PowerSGD. */
cost_sizes workload_sizes_of(const tally_objective *f);

/* Adds the seconds of the optimizer's update, and sets per_flop unless it is known.  rates: as in timing.h. */
tally_status workload_add_update(workload *w, const tally_run *run, rank_rates rates);

#endif
