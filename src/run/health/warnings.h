/* warnings.h — notes and warnings before the first step of a run, and at its end.
 *
 * Each function sends at most one message to run->observer, once for all ranks. */

#ifndef TALLY_RUN_HEALTH_WARNINGS_H
#define TALLY_RUN_HEALTH_WARNINGS_H

#include "tally/run.h"

/* The data source's note: samples that were skipped, and why. */
void tally_report_data_note(const tally_run *run);

/* An attack delays ranks that share cores with others. */
void tally_report_shared_cores(const tally_run *run);

/* Shared memory was too small, so sums use messages and are slower. */
void tally_warn_small_shared_memory(const tally_run *run);

/* At the end: how many weights the proximal operator has set to 0. */
void tally_report_sparsity(const tally_run *run);

#endif
