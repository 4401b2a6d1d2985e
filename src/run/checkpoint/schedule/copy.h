/* copy.h — a checkpoint that is kept in memory, to be written later. */

#ifndef TALLY_RUN_CHECKPOINT_SCHEDULE_COPY_H
#define TALLY_RUN_CHECKPOINT_SCHEDULE_COPY_H

#include "base/allocation.h"
#include "run/checkpoint/folder.h"

/* Zeroed, it is empty: what.step is 0. */
typedef struct checkpoint_copy {
    tally_checkpoint what;
    tally_part *parts;  /* those of `what` */
    tally_arena memory; /* of all that training changes; the rest stays borrowed */
} checkpoint_copy;

/* Replaces the copy.  Returns false and leaves it empty if the checkpoint is split over ranks,
 * exceeds max_bytes, or does not fit into memory. */
bool checkpoint_copy_take(checkpoint_copy *copy, const tally_checkpoint *what,
                          size_t max_bytes);
void checkpoint_copy_clear(checkpoint_copy *copy);

#endif
