/* packing.h — packs examples of any length into micro-batches of tokens. */

#ifndef TALLY_DATA_PACKING_H
#define TALLY_DATA_PACKING_H

#include "data/sequences.h"

/* How a request is divided. */
typedef struct tally_packing {
    size_t parts;   /* micro-batches; the last ones may be empty */
    size_t limit;   /* none has more rows */
    size_t rows;    /* input tokens of this rank */
    size_t counted; /* counted tokens of this rank */
    double weight;  /* of a counted token in the loss */
    /* start: borrowed: the first row of each example; NULL: ask the source. */
    const size_t *start;
    size_t next_part,
        next_example; /* where the last call of tally_packing_part ended */
} tally_packing;

/* Rows of a micro-batch, for requests of `batch` examples. */
size_t tally_packing_capacity(const tally_sequences *q, size_t batch);

/* Divides s into at least `parts` micro-batches of at most `capacity` rows.  Collective
 * if s has peers. */
tally_status tally_packing_plan(tally_packing *p, const tally_source *source,
                                tally_samples s, size_t capacity, size_t parts);

/* Plans the micro-batches for `count` examples with one label each, which begin at the rows
 * `start`.  Local. */
void tally_packing_plan_texts(tally_packing *p, const size_t *start, size_t count,
                              size_t capacity, size_t parts);

/* The examples of a micro-batch, as a range of s.rows. */
tally_span tally_packing_part(tally_packing *p, const tally_source *source,
                              tally_samples s, size_t index);

#endif
