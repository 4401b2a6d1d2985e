/* restore.h — gives every disk of a job its parts of the newest complete checkpoint. */

#ifndef TALLY_RUN_ELASTIC_RESTORE_H
#define TALLY_RUN_ELASTIC_RESTORE_H

#include "run/elastic/disks.h"
#include "run/elastic/transfer/transfer.h"

/* *step <- that of the checkpoint; -1 if the disks hold no complete one, and then nothing is
 * changed.  With `whole`, two disks get all of the run folder.  transfer: {0}, which stays open
 * after a failure.  Collective. */
tally_status restore_disks(const disks *d, file_transfer *transfer, bool whole,
                           uint64_t keep, int64_t *step);

/* For a run that starts from step 0: sets aside incomplete checkpoints, and removes the
 * metrics and, unless the run is resumed, the manifest.  Collective. */
tally_status restore_empty(const disks *d, bool resumed);

#endif
