/* import.h — weights from a safetensors file of any origin. */

#ifndef TALLY_RUN_WEIGHTS_IMPORT_H
#define TALLY_RUN_WEIGHTS_IMPORT_H

#include "tally/objective.h"

#include "run/checkpoint/folder.h"

/* The weights and buffers of what <- those below path: a run folder, a checkpoint, one file,
 * or an index of shards.  net: the objective that has the layers.  warning[0..most) <- a warning for
 * the user, or "".   TALLY_MISMATCH names what does not fit.  Local. */
tally_status tally_weights_read(const char *path, const tally_objective *net,
                                tally_checkpoint *what, char *warning, size_t most);

/* Reads weights from files, not a run folder, for one stage of a pipeline.  Tensors are matched
 * with those of the whole network, which need only be described. */
tally_status tally_weights_read_stage(const char *path, const tally_objective *whole,
                                      tally_checkpoint *stage, char *warning,
                                      size_t most);

/* Reads weights as tally_weights_read does, from a file in memory; `what` is unchanged after a
 * failure. */
tally_status tally_weights_parse(const char *path, const void *bytes, size_t n,
                                 const tally_objective *net, tally_checkpoint *what,
                                 char *warning, size_t most);

/* Writes the weights of `what` to a safetensors file, with the names, shapes and order of
 * values that the file `like` has for them: the inverse of reading that.  Local. */
tally_status tally_weights_write_like(const char *path, const char *like,
                                      const tally_objective *net,
                                      const tally_checkpoint *what);

#endif
