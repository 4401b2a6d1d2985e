/* loaded.h — one checkpoint on its way into a run: read, compared with the run, copied. */

#ifndef TALLY_RUN_CHECKPOINT_LOADED_H
#define TALLY_RUN_CHECKPOINT_LOADED_H

#include "model/weights/safetensors.h"
#include "run/checkpoint/ranks/files.h"

#include <stdio.h>

/* An open file of a checkpoint, whose checksum holds or is checked by another rank.
 * Only its header is in memory. */
typedef struct loaded_file {
    char path[TALLY_PATH_MOST];
    FILE *stream;        /* owned; NULL: not there, and not needed */
    void *mapping;       /* owned; gives the tensors their offsets */
    size_t size, mapped; /* bytes */
    tally_safetensors tensors;
} loaded_file;

/* Who reads a checkpoint. */
typedef struct load_request {
    tally_checkpoint *what;
    tally_comm *comm;    /* NULL: one rank, and only the weights */
    uint64_t split_hash; /* with comm */
    /* The ranks of this file system that load the same shared arrays, which the first reads; or NULL. */
    tally_comm *group;
} load_request;

typedef struct loaded {
    char folder[TALLY_PATH_MOST];
    tally_manifest manifest;
    bool in_parts;   /* weights and state are left to split/reader.c */
    bool same_split; /* its ranks held the same tensors as those of the run */
    rank_files ranks;
    loaded_file weights, state, own, buffers;
} loaded;

/* Reads and checks the manifest and the shared files of a checkpoint's folder, or of a step of
 * the run folder `out`.  l starts as {0} or closed, and is closed also after a failure.  Local. */
tally_status loaded_read(loaded *l, const char *folder, const load_request *q);
tally_status loaded_read_step(loaded *l, const char *out, uint64_t step,
                              const load_request *q);
void loaded_close(loaded *l);

/* After that: finds, fetches and checks this rank's private files.  Collective. */
tally_status loaded_read_private(loaded *l, const tally_checkpoint *what,
                                 const tally_folder *f);

#define SCOPED_LOADED __attribute__((cleanup(loaded_close))) loaded

split_folder loaded_folder(const loaded *l);

/* Fills q->what, if the checkpoint fits the run on all ranks.  Collective. */
tally_status loaded_take(const loaded *l, const load_request *q, const tally_folder *f);

/* Fills only the step and the weights.  Local. */
tally_status loaded_take_weights(const loaded *l, tally_checkpoint *what);

#endif
