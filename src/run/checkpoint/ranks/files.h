/* files.h — which private file of a checkpoint each rank reads, and which of its arrays.
 *
 *     the same ranks    a rank reads its own file, from whichever disk has it
 *     a file is lost    its rank reads that of the next replica, for the parts that are copied
 *     other ranks       the existing files go to the first ranks; further ranks copy from them
 *     other stages      no file fits
 *
 * tally_fallback in folder.h says what a part does without its file. */

#ifndef TALLY_RUN_CHECKPOINT_RANKS_FILES_H
#define TALLY_RUN_CHECKPOINT_RANKS_FILES_H

#include "run/checkpoint/arrays.h"
#include "run/checkpoint/split/files.h"

typedef struct rank_files {
    /* These are the same on all ranks. */
    uint64_t lost; /* listed files that no disk has */
    char first_lost[32];
    uint64_t stored_ranks, job_ranks; /* for the report */
    uint64_t state_files;             /* rank-* files that the manifest lists */
    bool has_other_ranks, is_partial; /* as in tally_recovered */

    ptrdiff_t state, buffers; /* this rank's files in the manifest, or SPLIT_NO_FILE */
    bool is_own;              /* no other rank takes `state` for its own */
    bool lacks_buffers;
} rank_files;

/* same_split: the checkpoint's ranks held the same tensors as those of the run.  TALLY_CORRUPT if
 * a file has the wrong size, or is lost and has state that cannot be recovered.  Collective. */
tally_status rank_files_assign(rank_files *r, split_folder s, bool same_split,
                               const tally_checkpoint *what, const tally_folder *f);

/* Brings file i, which may be SPLIT_NO_FILE, to this rank's disk.  Collective. */
tally_status rank_files_fetch(split_folder s, const tally_folder *f, ptrdiff_t i);

/* The name of an array that cannot be recovered; NULL if there is none. */
const char *rank_files_required(const tally_arrays *own);

/* Clears own->to of the arrays that are not to be read from `file`, which may be NULL, and
 * reports them.  Collective. */
tally_status rank_files_select(const rank_files *r, const tally_safetensors *file,
                               tally_arrays *own, tally_comm *c,
                               tally_recovered *result);

/* Zeroes the parts with TALLY_FALLBACK_RECOMPUTE. */
void rank_files_clear_recomputed(const tally_checkpoint *what);

#endif
