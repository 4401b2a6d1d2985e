/* warnings.h — what a person should know of a run before its first step, or at its end.
 *
 * Each says its sentence to run->observer, once for all ranks, or nothing. */

#ifndef TALLY_RUN_HEALTH_WARNINGS_H
#define TALLY_RUN_HEALTH_WARNINGS_H

#include "tally/run.h"

/* What the source notes of itself: rows that were left out, and why. */
void tally_report_data_note(const tally_run *run);

/* Checkpoints were asked for, and no folder to keep them in. */
void tally_warn_checkpoints_without_output(const tally_run *run);

/* An attack makes ranks late that share processors with others. */
void tally_report_shared_cores(const tally_run *run);

/* Shared memory was too small: it works, but slower. */
void tally_warn_small_shared_memory(const tally_run *run);

/* The folder at `path` has no locks; of each rank that keeps one. */
void tally_warn_no_file_locks(const tally_run *run, const char *path);

/* At the end: how many weights a prox has left at 0. */
void tally_report_sparsity(const tally_run *run);

#endif
