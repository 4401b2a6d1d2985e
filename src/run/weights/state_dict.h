/* state_dict.h — the floating-point tensors of a file, as PyTorch's modules hold them. */

#ifndef TALLY_RUN_WEIGHTS_STATE_DICT_H
#define TALLY_RUN_WEIGHTS_STATE_DICT_H

#include "tally/layout.h"

#include "base/allocation.h"
#include "model/weights/weight_files.h"

typedef struct tally_state_tensor {
    const tally_array *array; /* borrowed; its name is the one for messages */
    tally_stored values;
    char *name;                      /* without prefixes that wrappers add */
    char alias[2 * TALLY_NAME_MOST]; /* what a known naming scheme says it is, or "" */
    bool transposed;                 /* a matrix that is stored as [in, out] */
} tally_state_tensor;

typedef struct tally_state_dict {
    tally_state_tensor *tensors; /* sorted by tally_tensor_compare of their names */
    size_t count;
} tally_state_dict;

/* d <- the arrays that can be weights or buffers; the arena owns its memory.
 * path: for error messages.  Returns TALLY_FORMAT for a weight of a dtype that is not
 * converted, or TALLY_MEMORY. */
tally_status tally_state_dict_open(tally_state_dict *d, tally_arena *arena,
                                   const char *path, const tally_array *arrays,
                                   size_t count);

/* All see the tensor with any transposition undone.  Unless `exact`, sizes of 1 are ignored. */
bool tally_state_has_shape(const tally_state_tensor *t, size_t dimensions,
                           const size_t *shape, bool exact);
tally_real tally_state_value(const tally_state_tensor *t, size_t i);
size_t tally_state_index(const tally_state_tensor *t, size_t i); /* in the file */

#endif
