/* global_batch.h — the global batch size of a run that resumes on workers that cannot divide it.
 *
 * Equal batches then round it, and batch shares keep it exactly.  The planned size still decides
 * the steps of an epoch, and the next resume starts from it.  All functions are local. */

#ifndef TALLY_RUN_BALANCE_GLOBAL_BATCH_H
#define TALLY_RUN_BALANCE_GLOBAL_BATCH_H

#include "tally/run.h"

#include <jansson.h>

/* Reads the batch sizes that a resumed run has stored, once run->resume is known. */
tally_status run_recall_planned_batch(tally_run *run);

/* Once the sampler is open: the global batch size with which the run began. */
uint64_t run_planned_batch(const tally_run *run);

/* Once the shares are open: the samples that a step takes. */
uint64_t run_global_batch(const tally_run *run);

/* The manifest's PLANNED_BATCH_KEY, owned by the caller; NULL if the options imply it. */
json_t *run_planned_batch_json(const tally_run *run);

#endif
