/* sample_recovery.h — the record of the samples of an earlier run that has stored none.
 *
 * That run is evaluated or gives the initial weights.  Its data must be small, present and unchanged. */

#ifndef TALLY_RUN_SETUP_SAMPLE_RECOVERY_H
#define TALLY_RUN_SETUP_SAMPLE_RECOVERY_H

#include "run/checkpoint/saved_schema.h"

/* 0 if neither its description nor a checkpoint tells.  Local. */
uint64_t run_earlier_data_hash(const tally_run *run, const json_t *description);

/* Returns the record of its rows, or NULL. */
json_t *run_recover_samples_locally(const tally_run *run,
                                    const tally_saved_schema *earlier,
                                    const json_t *description);

/* *record <- the one that rank 0 finds.  Only its description counts, and may be NULL.  Collective. */
tally_status run_recover_samples(tally_run *run, const tally_saved_schema *earlier,
                                 const json_t *description, json_t **record);

/* Before the data is opened, adds the record of a text or a graph to earlier->schema.  Local. */
tally_status run_recover_schema(const tally_run *run, tally_saved_schema *earlier);

#endif
