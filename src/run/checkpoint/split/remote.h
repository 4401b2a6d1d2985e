/* remote.h — saves and loads vectors that no rank holds whole, one block at a time.
 *
 * The files are those of any other run, so they do not depend on the number of ranks. */

#ifndef TALLY_RUN_CHECKPOINT_SPLIT_REMOTE_H
#define TALLY_RUN_CHECKPOINT_SPLIT_REMOTE_H

#include "run/checkpoint/arrays.h"

#include <stdio.h>

/* Vector 0 has the weights, and the slots without memory follow: see tally_part.first_vector. */
typedef struct remote_vectors {
    /* Fetches values from the ranks that hold them, which must be waiting for a collective. */
    tally_status (*read)(void *context, size_t vector, tally_span span,
                         tally_real *values);
    /* Keeps those that this rank holds. */
    void (*write)(void *context, size_t vector, tally_span span,
                  const tally_real *values);
} remote_vectors;

/* Appends the values of array i, which is remote; `arrays` is a tally_arrays. */
tally_status remote_array_save(const void *arrays, size_t i, tally_file *file);

/* Reads them from the stream's position, on the first rank of the group for all; or alone, if
 * that is NULL.  Clears *is_read if reading fails. */
tally_status remote_array_load(const tally_arrays *a, size_t i, FILE *stream,
                               tally_comm *group, bool *is_read);

#endif
