/* timing.h — times the parts of a step besides the gradient, each in a few milliseconds.
 *
 * The seconds are those that a rank of c would be charged.  Unless `rates` are zero, a function times
 * nothing, and derives its seconds from them.  Local. */

#ifndef TALLY_RUN_AUTO_TIMING_H
#define TALLY_RUN_AUTO_TIMING_H

#include "tally/run.h"

#include "plan/cost/rates.h"

/* A clock for computation on this thread. */
double timing_now(const tally_comm *c);

/* Times an update of AdamW. */
tally_status timing_of_update(const tally_comm *c, rank_rates rates, size_t weights,
                              double *seconds);

/* Times a FLOP in the product of small matrices. */
tally_status timing_of_flop(const tally_comm *c, rank_rates rates, double *seconds);

/* Times a FLOP for matrices as large as those of a layer.  A process measures it once. */
tally_status timing_of_layer_flop(const tally_comm *c, double *seconds);

/* Times reading and writing so many weights. */
tally_status timing_of_pass(const tally_comm *c, rank_rates rates, size_t weights,
                            double *seconds);

/* What a rank with these options computes to exchange so many weights; and a parameter server, for
 * a push and its reply. */
tally_status timing_of_compression(const tally_comm *c, rank_rates rates,
                                   const tally_config *o, size_t weights,
                                   double *worker, double *server);

#endif
