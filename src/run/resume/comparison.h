/* comparison.h — whether the disks of a job hold the same state of a run. */

#ifndef TALLY_RUN_RESUME_COMPARISON_H
#define TALLY_RUN_RESUME_COMPARISON_H

#include "tally/comm.h"

/* *differ <- whether the manifests, OUT/best or the checkpoint of that step (0: the newest) do, or
 * rank 0 lacks metrics.  Returns TALLY_FILE if the runs differ, or in a dry run their states.  Writes
 * nothing.  Collective. */
tally_status comparison_of_disks(tally_comm *c, const char *folder, uint64_t step,
                                 bool is_dry, bool *differ);

#endif
