/* batch_norm.h — gives batch normalization enough samples, or refuses the run. */

#ifndef TALLY_RUN_SETUP_BATCH_NORM_H
#define TALLY_RUN_SETUP_BATCH_NORM_H

#include "tally/run.h"

#include "plan/facts.h"
#include "plan/recipe/batch_norm.h"

/* What the plan needs to know about batch normalization, for a run whose source is open.
 * Local. */
batch_norm_facts run_batch_norm_facts(const tally_run *run);

/* Once the source is open: the fewest values per channel that a layer normalizes for each sample
 * of a rank's micro-batch; 0 without batch normalization.  Local. */
uint64_t run_batch_norm_values(const tally_run *run);

/* Whether each rank of synchronous training would use its own statistics.  Local, as is the next one. */
bool run_batch_norm_is_local(const tally_run *run);

/* Whether a layer takes its statistics over several ranks. */
bool run_shares_batch_statistics(const tally_run *run);

/* Once the links are known: says if the plan has chosen local statistics, or if shared ones wait
 * for the network. */
void run_note_batch_norm(const tally_run *run);

/* Refuses a new run in which a layer would normalize a single value, and warns of a
 * resumed one, or of very few values.  Local. */
tally_status run_check_batch_norm(const tally_run *run);

/* Whether a layer of the model normalizes by the statistics of a micro-batch. */
bool run_has_batch_norm(const tally_run *run);

/* The smallest micro-batch with which a model trains on one rank without a warning. */
uint64_t run_batch_norm_min_batch(const char *model, const tally_source *source);

#endif
