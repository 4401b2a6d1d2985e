/* reference.h — the reference log-probabilities of a run on preference pairs. */

#ifndef TALLY_RUN_SETUP_REFERENCE_H
#define TALLY_RUN_SETUP_REFERENCE_H

#include "tally/run.h"

/* NULL unless the run has preference pairs. */
struct net_pairs *run_pairs_of(const tally_run *run);

/* Calls open_records, and before or after it gives the pairs their reference, if the run has
 * any.  run->w must be as the run's setup has left it.  Collective. */
tally_status run_open_with_reference(tally_run *run,
                                     tally_status (*open_records)(tally_run *));

#endif
