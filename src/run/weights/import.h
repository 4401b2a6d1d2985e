/* import.h — weights from a plain file of the format safetensors, whoever wrote it. */

#ifndef TALLY_RUN_WEIGHTS_IMPORT_H
#define TALLY_RUN_WEIGHTS_IMPORT_H

#include "tally/objective.h"

#include "run/checkpoint/folder.h"

/* The weights and buffers of what <- those below path: a run folder, a checkpoint, one file,
 * or an index of shards.  net: the objective that has the layers.  why[0..most): what a person should know,
 * a sentence; "": nothing.  TALLY_MISMATCH names what does not fit.  Local. */
tally_status tally_weights_read(const char *path, const tally_objective *net,
                                tally_checkpoint *what, char *why, size_t most);

/* The same of a file in memory; `what` is as it was when it fails. */
tally_status tally_foreign_take(const char *path, const void *bytes, size_t n,
                                const tally_objective *net, tally_checkpoint *what,
                                char *why, size_t most);

#endif
