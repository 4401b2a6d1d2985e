/* shared_array.h — an array that other processes of the machine can map without a
 * copy. */

#ifndef TALLY_DATA_IO_SHARED_ARRAY_H
#define TALLY_DATA_IO_SHARED_ARRAY_H

#include "tally/status.h"

#include <jansson.h>

/* All owned. */
typedef struct tally_shared_array {
    void *at;
    size_t bytes;
    int file; /* file descriptor + 1; 0: none */
} tally_shared_array;

/* Resizes the array and keeps its contents.  Returns false, with nothing changed, if
 * memory is short or the system has no memfd. */
bool tally_shared_array_grow(tally_shared_array *p, size_t bytes);

/* A handle with which another process can attach while p is open; NULL if out of
 * memory. */
json_t *tally_shared_array_export(const tally_shared_array *p);

/* Maps another process's array read-only.  Returns TALLY_FILE if it is unreachable, for
 * example from another container. */
tally_status tally_shared_array_attach(tally_shared_array *p, json_t *handle);

void tally_shared_array_close(tally_shared_array *p);

#endif
