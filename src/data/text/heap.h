/* heap.h — what comes first of many, while more are added. */

#ifndef TALLY_DATA_TEXT_HEAP_H
#define TALLY_DATA_TEXT_HEAP_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

/* The smaller `first` goes first, and of equal ones the smaller `second`. */
typedef struct tally_heap_entry {
    uint64_t first, second;
} tally_heap_entry;

/* Zeroed, it is empty. */
typedef struct tally_heap {
    tally_heap_entry *at; /* owned */
    size_t count, capacity;
} tally_heap;

tally_status tally_heap_push(tally_heap *h, tally_heap_entry entry); /* TALLY_MEMORY */

/* Removes the first one; false: there is none. */
bool tally_heap_pop(tally_heap *h, tally_heap_entry *entry);

void tally_heap_close(tally_heap *h);

#endif
