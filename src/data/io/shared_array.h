/* shared_array.h — an array that other processes of the machine can read where it lies. */

#ifndef TALLY_DATA_IO_SHARED_ARRAY_H
#define TALLY_DATA_IO_SHARED_ARRAY_H

#include "tally/status.h"

#include <jansson.h>

/* All owned. */
typedef struct tally_shared_array {
    void *at;
    size_t bytes;
    int file; /* the memory as a file, + 1; 0: there is none */
} tally_shared_array;

/* Makes it that large and keeps what it holds; false without memory, or on a system that
 * has no such files: nothing has changed then. */
bool tally_shared_array_grow(tally_shared_array *p, size_t bytes);

/* Where another process finds it while it is open here; NULL without memory. */
json_t *tally_shared_array_export(const tally_shared_array *p);

/* p <- those of another process, to be read.  TALLY_FILE where they cannot be reached, as
 * from another container. */
tally_status tally_shared_array_attach(tally_shared_array *p, const json_t *handle);

void tally_shared_array_close(tally_shared_array *p);

#endif
