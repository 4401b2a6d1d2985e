/* pieces.h — state with a value per weight or per tensor, cut where tensors and shards end.
 *
 * In a file, a piece is an array of one dimension named "rule.m/dense1.weight@1024": the
 * slot, the tensor, and the offset of its first value in the tensor. */

#ifndef TALLY_RUN_CHECKPOINT_SPLIT_PIECES_H
#define TALLY_RUN_CHECKPOINT_SPLIT_PIECES_H

#include "run/checkpoint/arrays.h"

enum { PIECE_NAME_MOST = 3 * TALLY_NAME_MOST + 24 };

typedef struct state_piece {
    char name[PIECE_NAME_MOST];
    size_t slot_length, key_length; /* of the name before '/' and before '@' */
    size_t tensor;                  /* its index in the checkpoint's layout */
    bool per_tensor;                /* one value for the tensor, not one per weight */
    tally_span span;                /* in the tensor */
    tally_real *at;
    bool lent; /* load: another rank fills it */
    tally_slot_file file;
    size_t found; /* load: values of it that the files hold */
} state_piece;

typedef struct state_pieces {
    state_piece *at; /* owned; sorted by slot and tensor name, then by offset */
    size_t count;
} state_pieces;

/* This rank's pieces of all slots that are cut (arrays.h).  Close p also after a failure. */
tally_status state_pieces_open(state_pieces *p, const tally_checkpoint *what);
void state_pieces_close(state_pieces *p);

/* The pieces whose names begin with prefix[0 .. length), as indices. */
tally_span state_pieces_find(const state_pieces *p, const char *prefix, size_t length);

/* The pieces that go into that file, as arrays, which borrow from p. */
tally_status state_pieces_arrays(const state_pieces *p, tally_slot_file file,
                                 tally_arrays *a);

#endif
