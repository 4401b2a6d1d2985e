/* batch_norm.h — gives batch normalization enough samples, or refuses the run. */

#ifndef TALLY_RUN_SETUP_BATCH_NORM_H
#define TALLY_RUN_SETUP_BATCH_NORM_H

#include "tally/run.h"

/* Once the source is open: the fewest values per channel that a layer normalizes for each sample
 * of a rank's micro-batch; 0 without batch normalization.  Local. */
uint64_t run_batch_norm_values(const tally_run *run);

/* The smallest micro-batch with enough of them that divides a rank's batch; or all of that batch. */
uint64_t run_batch_norm_merged_size(const tally_config *o, uint64_t values);

bool run_compresses_gradients(const tally_config *o);

/* Whether each rank of synchronous training would use its own statistics, with an exchange that
 * compresses the gradients or with one that does not.  Local, as are the next two. */
bool run_batch_norm_is_local(const tally_run *run, bool compresses);

/* Whether a layer takes its statistics over several ranks. */
bool run_shares_batch_statistics(const tally_run *run);

/* Records what --batch-norm auto means for this run. */
tally_status run_choose_batch_norm(tally_run *run);

/* Once the links are known: says if shared statistics wait for them. */
void run_note_batch_norm_latency(const tally_run *run);

/* Refuses a new run in which a layer would normalize a single value, and warns of a
 * resumed one, or of very few values.  Local. */
tally_status run_check_batch_norm(const tally_run *run);

/* Whether a layer of the model normalizes by the statistics of a micro-batch. */
bool run_has_batch_norm(const tally_run *run);

/* The smallest micro-batch with which a model trains on one rank without a warning. */
uint64_t run_batch_norm_min_batch(const char *model, const tally_source *source);

#endif
