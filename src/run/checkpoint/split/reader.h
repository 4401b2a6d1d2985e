/* reader.h — reads a checkpoint by names and offsets, where it or the run is split. */

#ifndef TALLY_RUN_CHECKPOINT_SPLIT_READER_H
#define TALLY_RUN_CHECKPOINT_SPLIT_READER_H

#include "run/checkpoint/split/files.h"

/* Fills this rank's weights and all of its state that is not per rank, from files that
 * split_files_verify has checked.  TALLY_MISMATCH, with nothing changed, unless the
 * checkpoint holds exactly the tensors and the state of the run.  With only_shard, what
 * other ranks have too is checked, but not filled.  Collective. */
tally_status split_read(split_folder s, const tally_folder *f,
                        const tally_checkpoint *what, bool only_shard);

/* Fills only the weights, and checks the files that they come from.  Local. */
tally_status split_read_weights(split_folder s, const tally_checkpoint *what);

#endif
