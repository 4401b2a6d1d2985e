/* heap.h — a binary min-heap. */

#ifndef TALLY_DATA_TEXT_HEAP_H
#define TALLY_DATA_TEXT_HEAP_H

#include "tally/status.h"

#include <stdint.h>

/* Entries are ordered by `first`, then by `second`. */
typedef struct tally_heap_entry {
    uint64_t first, second;
} tally_heap_entry;

/* A zeroed struct is empty. */
typedef struct tally_heap {
    tally_heap_entry *at; /* owned */
    size_t count, capacity;
} tally_heap;

tally_status tally_heap_push(tally_heap *h, tally_heap_entry entry); /* TALLY_MEMORY */

/* Removes the smallest entry; false if the heap is empty. */
bool tally_heap_pop(tally_heap *h, tally_heap_entry *entry);

void tally_heap_close(tally_heap *h);

#endif
