/* restore.h — gives every disk of a job its parts of the newest complete checkpoint. */

#ifndef TALLY_RUN_ELASTIC_RESTORE_H
#define TALLY_RUN_ELASTIC_RESTORE_H

#include "run/elastic/disks.h"
#include "run/elastic/inventory.h"
#include "run/elastic/transfer/transfer.h"

typedef enum restore_goal {
    RESTORE_COMPLETE, /* the newest checkpoint of which every file is on some disk */
    RESTORE_PARTIAL,  /* the newest that lacks at most private files of ranks */
    RESTORE_WHOLE     /* a complete one, and two disks get all of the run folder */
} restore_goal;

/* *step <- that of the checkpoint; -1 if the disks hold none, and then nothing is changed.
 * transfer: {0}, which stays open after a failure.  Collective. */
tally_status restore_disks(const disks *d, file_transfer *transfer, restore_goal goal,
                           uint64_t keep, int64_t *step);

typedef struct restore_choice {
    uint64_t id, step, best_id; /* an id of 0: there is none */
} restore_choice;

/* Only the copying of restore_disks, for a checkpoint that the caller has chosen.  Disk 0 has the
 * inventories of all, and alone gets the metrics and OUT/model.  The files that only some ranks read stay
 * where they are, and loading fetches them.  Collective over the keepers. */
tally_status restore_chosen(const disks *d, file_transfer *transfer, inventory *all,
                            restore_choice chosen, bool copies_model);

/* Gives all disks the run's manifest as the restored checkpoint has it.  A host that has not
 * written it in the last launch would otherwise have that of other ranks.  Collective. */
tally_status restore_description(const disks *d, uint64_t step);

/* For a run that starts from step 0: sets aside incomplete checkpoints, and removes the
 * metrics and, unless the run is resumed, the manifest.  Collective. */
tally_status restore_empty(const disks *d, bool resumed);

#endif
