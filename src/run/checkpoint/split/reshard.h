/* reshard.h — loads per-rank state into ranks that divide it differently.
 *
 * The sharded arrays of one name, in the given order of ranks, form one vector.  Private arrays
 * of one name are copies of each other.  A rank need not have all names. */

#ifndef TALLY_RUN_CHECKPOINT_SPLIT_RESHARD_H
#define TALLY_RUN_CHECKPOINT_SPLIT_RESHARD_H

#include "comm/nodes.h"
#include "run/checkpoint/arrays.h"
#include "run/checkpoint/split/files.h"

/* Fills `own` from the files of all ranks, one file in memory at a time.  Each must be on the disk
 * of some rank.  TALLY_MISMATCH if a vector has another length.  Collective. */
tally_status checkpoint_reshard(split_folder s, tally_comm *c, const tally_nodes *order,
                                const tally_arrays *own);

#endif
