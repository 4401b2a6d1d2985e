/* loader.h — the data loader: turns sample indices into batches of tensors.
 *
 * It fetches samples from a source, augments those that are trained on, splits a request
 * that exceeds its capacity into micro-batches, and can prefetch the next one.
 *
 * Examples of any length (data/sequences.h) are packed without padding.  A row of such a
 * batch is one token: x is the token, and label its successor, or TALLY_NOT_COUNTED.
 * `samples` then describes tokens too: their count, a number for each that depends on
 * neither ranks nor micro-batches, and the weight of a counted token in the loss.
 *
 * Texts with one label each (data/labeled/padded.h) are packed too, but `label` and the weight
 * are those of examples, whose numbers follow those of the tokens. */

#ifndef TALLY_DATA_LOADER_H
#define TALLY_DATA_LOADER_H

#include "data/augment/augment.h"
#include "data/labeled/padded.h"
#include "data/packing.h"
#include "data/sparse_rows.h"

enum { TALLY_NOT_COUNTED = -1 }; /* the label of a row that adds nothing to the loss */

/* One micro-batch.  Its arrays belong to the loader, and are valid until it loads again. */
typedef struct tally_batch {
    tally_samples samples;    /* its part of the request; count may be 0 */
    tally_real *x;            /* count × features; the caller may modify it */
    const int32_t *label;     /* count × labels */
    const tally_real *target; /* count × classes if samples are mixed; otherwise NULL */
    size_t index;             /* how many micro-batches of the request precede it */
    bool is_last;

    /* These fields describe packed examples; otherwise they are NULL and 0. */
    const tally_real *position; /* of each row in its example; 0 starts an example */
    size_t counted;             /* rows with a label */
    size_t examples;            /* with one label each */

    const tally_sparse_batch *sparse; /* in the place of x, from a sparse loader */
    /* example: for each row of sequences, its place in tally_stored_splits. */
    const uint64_t *example;
} tally_batch;

typedef struct tally_loader {
    const tally_source *source; /* borrowed */
    size_t capacity;            /* rows in a micro-batch */
    tally_real *x;
    int32_t *label;
    tally_real *target;
    tally_augment augment;
    bool is_sparse; /* fills `sparse`, and has no x */
    tally_sparse_batch sparse;

    /* The state for packed examples. */
    const tally_sequences *sequences; /* borrowed; NULL: samples have a fixed size */
    tally_packing packing;            /* of the current request */
    tally_real *position;
    uint64_t *token_number;
    uint64_t *example_number;
    tally_unpadded texts; /* of the current request */

    /* What the arrays hold after a prefetch. */
    struct {
        uint64_t *rows;
        size_t count; /* 0: nothing */
        tally_split split;
        uint64_t step;
    } prefetched;

    tally_arena memory; /* holds the arrays */
} tally_loader;

/* Rows in a micro-batch of a loader for `batch` samples: batch, or a number of tokens. */
size_t tally_loader_capacity(const tally_source *s, size_t batch);

/* Values of x in a row of a micro-batch. */
static inline size_t tally_loader_width(const tally_loader *l)
{
    return l->position ? 1 : l->source->features;
}

/* Without a validation set of its own, a source holds out training samples. */
tally_split tally_stored_split(const tally_source *source, tally_split split);

/* The loader must be closed after a failure, too. */
tally_status tally_loader_open(tally_loader *l, const tally_source *s, size_t batch);
tally_status tally_loader_open_sparse(tally_loader *l, const tally_source *s,
                                      size_t batch);
void tally_loader_close(tally_loader *l);

/* Augments training samples from now on.  spec: members of the family augment, joined by
 * "+". */
tally_status tally_loader_augment(tally_loader *l, const char *spec,
                                  tally_partners partners);

/* Starts the request s.  Packed examples need this call before their micro-batches are
 * loaded, in any order and any number of times.  They are divided into l->packing.parts
 * micro-batches of similar size: `parts`, or more if the capacity or a peer needs more.
 * Collective if s has peers.  Does nothing for samples of a fixed size. */
tally_status tally_loader_begin(tally_loader *l, tally_samples s, size_t parts);

/* Loads micro-batch `index` of the request s; `training` enables augmentation.  With
 * s.peers all ranks get the same number of micro-batches, some of which may be empty. */
tally_status tally_loader_load(tally_loader *l, tally_samples s, size_t index,
                               bool training, tally_batch *batch);

/* How many micro-batches the request that has begun has. */
size_t tally_loader_parts(const tally_loader *l, tally_samples s);

/* Describes a batch as tally_loader_load does, but does not fetch samples of a fixed size. */
void tally_loader_describe(tally_loader *l, tally_samples s, size_t index,
                           tally_batch *batch);

/* Loads the first training micro-batch of s ahead of time. */
tally_status tally_loader_prefetch(tally_loader *l, tally_samples s);

#endif
