/* retention.h — removes checkpoints, or sets them aside.  All functions are local. */

#ifndef TALLY_RUN_CHECKPOINT_RETENTION_RETENTION_H
#define TALLY_RUN_CHECKPOINT_RETENTION_RETENTION_H

#include "run/checkpoint/checkpoint.h"

/* Gives the folder of a checkpoint that the run does not continue another name, below which no run looks
 * for one.  aside <- OUT/checkpoints/step-000000001234.unread.  Returns whether it could. */
bool tally_checkpoint_set_aside(const char *out, uint64_t step, const char *folder,
                                char aside[TALLY_PATH_MOST]);

/* The same for all checkpoints from that step on. */
tally_status tally_checkpoint_set_aside_from(const char *out, uint64_t first);

/* Removes the checkpoint at `path` if that of step `complete`, which the caller knows to be complete, is
 * a later one of the same branch. */
void tally_checkpoint_remove(const char *out, const char *path, uint64_t complete);

/* Removes all but the newest `keep` checkpoints up to that one, likewise, and sets those of other branches
 * aside.  Its kept steps stay, and so does what cannot be read or removed. */
void tally_checkpoint_prune(const char *out, uint64_t complete, uint64_t keep);

/* The same up to the last save, except for the pinned ones, on a keeper that still holds its lock. */
void tally_folder_prune(const tally_folder *f, uint64_t keep);

/* Removes one checkpoint before the last save, unless pruning would keep it whatever its age. */
void tally_folder_remove(const tally_folder *f, uint64_t step);

#endif
