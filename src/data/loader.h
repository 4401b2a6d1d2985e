/* loader.h — the data loader: turns sample indices into batches of tensors.
 *
 * It fetches samples from a source, augments those that are trained on, splits a request
 * that exceeds its capacity into micro-batches, and can prefetch the next one. */

#ifndef TALLY_DATA_LOADER_H
#define TALLY_DATA_LOADER_H

#include "data/augment/augment.h"

/* One micro-batch.  Its arrays belong to the loader, and are valid until it loads again. */
typedef struct tally_batch {
    tally_samples samples;    /* its part of the request; count may be 0 */
    tally_real *x;            /* count × features; the caller may modify it */
    const int32_t *label;     /* count × labels */
    const tally_real *target; /* count × classes if samples are mixed; otherwise NULL */
    size_t index;             /* how many micro-batches of the request precede it */
    bool is_last;
} tally_batch;

typedef struct tally_loader {
    const tally_source *source; /* borrowed */
    size_t capacity;            /* samples in a micro-batch */
    tally_real *x;              /* owned, as is all below */
    int32_t *label;
    tally_real *target;
    tally_augment augment;

    /* What the arrays hold after a prefetch. */
    struct {
        uint64_t *rows;
        size_t count; /* 0: nothing */
        tally_split split;
        uint64_t step;
    } prefetched;
} tally_loader;

/* The loader must be closed after a failure, too. */
tally_status tally_loader_open(tally_loader *l, const tally_source *s, size_t capacity);
void tally_loader_close(tally_loader *l);

/* Augments training samples from now on.  spec: members of the family augment, joined by
 * "+". */
tally_status tally_loader_augment(tally_loader *l, const char *spec,
                                  tally_partners partners);

/* Loads micro-batch `index` of the request s; `training` enables augmentation.  With
 * s.peers all ranks get the same number of micro-batches, some of which may be empty. */
tally_status tally_loader_load(tally_loader *l, tally_samples s, size_t index,
                               bool training, tally_batch *batch);

/* Loads the first training micro-batch of s ahead of time. */
tally_status tally_loader_prefetch(tally_loader *l, tally_samples s);

#endif
