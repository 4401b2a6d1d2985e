/* arrays.h — weights and state as named arrays, on their way to a file and back. */

#ifndef TALLY_RUN_ARRAYS_H
#define TALLY_RUN_ARRAYS_H

#include "model/weights/safetensors.h"
#include "run/checkpoint/folder.h"

/* What an array is in a run. */
typedef struct tally_array_info {
    char name[2 * TALLY_NAME_MOST];
    size_t length;          /* the shape */
    const tally_part *part; /* NULL unless it is state, as is its slot */
    const tally_slot *slot;
    size_t vector, first; /* where a remote array begins */
} tally_array_info;

/* Arrays that lie in the memory of a run. */
typedef struct tally_arrays {
    size_t count;
    tally_array *at;       /* owned; names and shapes are borrowed or in `own` */
    void **to;             /* owned: where to fill each; NULL: another rank does */
    tally_array_info *own; /* owned */
    bool
        model_only; /* no run resumes from them: a trainer's tensors are optional on both sides */
    tally_remote remote;
    const tally_part *parts; /* borrowed */
    size_t part_count;
} tally_arrays;

/* Which arrays of a checkpoint; these can be combined.  Slots are named "rule.m". */
enum {
    TALLY_ARRAYS_WEIGHTS = 1 << 0, /* with the buffers and the frozen tensors */
    /* Slots by their sharing.  Only these need no layout. */
    TALLY_ARRAYS_SHARED = 1 << 1,
    TALLY_ARRAYS_OWN = 1 << 2, /* private and sharded ones of non-zero length */
    /* Slots by their file. */
    TALLY_ARRAYS_COMMON = 1 << 3,   /* state.safetensors */
    TALLY_ARRAYS_OF_RANK = 1 << 4,  /* this rank's own, without the optional parts */
    TALLY_ARRAYS_OPTIONAL = 1 << 5, /* this rank's own, of the optional parts */
    /* Of the slots that are not per rank, those that can be cut, and the others. */
    TALLY_ARRAYS_CUT = 1 << 6,
    TALLY_ARRAYS_UNCUT = 1 << 7
};

/* The weights come first.  Close a also after a failure. */
tally_status tally_arrays_open(tally_arrays *a, const tally_checkpoint *what,
                               unsigned wanted);
void tally_arrays_close(tally_arrays *a);

/* A local variable that is closed on every return; it starts as {0}. */
#define TALLY_SCOPED_ARRAYS __attribute__((cleanup(tally_arrays_close))) tally_arrays

/* The file of a checkpoint that holds a slot. */
typedef enum tally_slot_file {
    TALLY_IN_STATE, /* the same on all ranks */
    TALLY_IN_STAGE, /* in pieces: the same on the replicas of a pipeline stage */
    TALLY_IN_SHARD, /* in pieces: this rank's shard */
    TALLY_IN_RANK   /* only this rank of this split can read it */
} tally_slot_file;

tally_slot_file tally_slot_file_of(const tally_checkpoint *what, const tally_part *part,
                                   size_t k);

/* Whether slot k can be cut by tensors: it has a value per weight or per tensor, and is
 * not per rank. */
bool tally_slot_is_cut(const tally_checkpoint *what, const tally_part *part, size_t k);

/* Checks that a file holds these arrays, of these types and shapes, and no others but
 * such as "trainer.class_weight"; TALLY_MISMATCH names the first that differs. */
tally_status tally_arrays_match(const tally_arrays *a, const char *path,
                                const tally_safetensors *file);

/* Parts of that check.  found: NULL if the file lacks a. */
tally_status tally_array_match(const tally_array *a, const char *path,
                               const tally_array *found);
tally_status tally_array_refuse_missing(const char *path, const char *name);
size_t tally_arrays_index(const tally_arrays *a, const char *name); /* none: a->count */
bool tally_arrays_may_lack(const tally_arrays *a, const char *name);
tally_status tally_arrays_check_extra(
    const tally_arrays *a, const char *path,
    const char *name); /* the file has it, and a does not */

/* Whether one of at[0..count) is a tensor that a trainer learns beside the model. */
bool tally_arrays_of_trainer(const tally_array *at, size_t count);

#endif
