/* weight_files.h — the tensors of one safetensors file, or of the shards in an index. */

#ifndef TALLY_MODEL_WEIGHTS_WEIGHT_FILES_H
#define TALLY_MODEL_WEIGHTS_WEIGHT_FILES_H

#include "kernels/gemm/stored.h"
#include "model/weights/safetensors.h"

typedef struct tally_weight_file {
    char *bytes; /* owned; mapped read-only, so the processes of a host share them */
    size_t size;
    tally_safetensors tensors;
} tally_weight_file;

typedef struct tally_weight_files {
    tally_weight_file *files; /* owned; at least one */
    size_t file_count;
    tally_array *arrays; /* owned; of all files, whose bytes they borrow */
    size_t count;
} tally_weight_files;

/* Whether path names an index of shards, such as model.safetensors.index.json. */
bool tally_weight_files_is_index(const char *path);

/* w must be closed also after a failure.  Returns TALLY_FILE, TALLY_FORMAT or
 * TALLY_MEMORY.  Local. */
tally_status tally_weight_files_read(tally_weight_files *w, const char *path);
void tally_weight_files_close(tally_weight_files *w);

/* Drops the pages that have been read from this process; the data stays readable. */
void tally_weight_files_release(const tally_weight_files *w);

/* *values <- those of the array; false unless its dtype is F16, BF16, F32 or F64. */
bool tally_array_stored(const tally_array *a, tally_stored *values);

/* to[TALLY_PATH_MOST] <- the path of the file `name` in the directory of `path`. */
tally_status tally_path_beside(char *to, const char *path, const char *name);

#endif
