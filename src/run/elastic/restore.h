/* restore.h — gives every disk of a job its parts of the newest complete checkpoint. */

#ifndef TALLY_RUN_ELASTIC_RESTORE_H
#define TALLY_RUN_ELASTIC_RESTORE_H

#include "run/elastic/disks.h"

/* *found <- whether the disks hold a complete checkpoint between them; if not, nothing is
 * changed.  With `whole`, the first two disks get all of the run folder.  Collective. */
tally_status restore_disks(const disks *d, bool whole, uint64_t keep, bool *found);

/* For a run that starts from step 0: sets aside incomplete checkpoints, and removes the
 * metrics and, unless the run is resumed, the manifest.  Collective. */
tally_status restore_empty(const disks *d, bool resumed);

#endif
