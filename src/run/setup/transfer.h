/* transfer.h — what a run does to start from a model that was trained on other classes. */

#ifndef TALLY_RUN_SETUP_TRANSFER_H
#define TALLY_RUN_SETUP_TRANSFER_H

#include "tally/run.h"

/* Before the network opens: decides whether a published classifier keeps its head, and whether
 * frozen layers keep their statistics, and records that in the options.  Local. */
tally_status run_prepare_transfer(tally_run *run);

/* If the run of --init-from has other classes or another head-only setting, fills the tensors of
 * `layout` and the buffers from it, and sets *is_read.  Local. */
tally_status run_transfer_weights(const tally_run *run, const tally_layout *layout,
                                  tally_real *w, bool *is_read);

/* features.c: computes the output of a frozen backbone once for all samples, if that is what
 * each step would compute.  Collective. */
tally_status run_cache_features(tally_run *run);

/* Whether that is still to come.  Local. */
bool run_will_cache_features(const tally_run *run);

/* Whether the output layer of a published classifier starts from random weights.  The data must be
 * open.  Local. */
bool run_gets_new_head(const tally_run *run);

#endif
