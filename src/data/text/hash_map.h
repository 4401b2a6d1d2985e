/* hash_map.h — maps 64-bit keys to their order of insertion. */

#ifndef TALLY_DATA_TEXT_HASH_MAP_H
#define TALLY_DATA_TEXT_HASH_MAP_H

#include "tally/status.h"

#include <stdint.h>

/* A zeroed struct is empty. */
typedef struct tally_hash_map {
    uint64_t *key; /* owned; in order of insertion */
    size_t count, capacity;
    uint32_t *slot; /* owned; 1 + the index of a key; 0: empty */
    size_t slots;   /* a power of 2 */
} tally_hash_map;

/* The index of a key, or count if it is absent. */
size_t tally_hash_map_find(const tally_hash_map *m, uint64_t key);

/* *at <- the index of a key, which is inserted if it is new.  Returns TALLY_MEMORY. */
tally_status tally_hash_map_insert(tally_hash_map *m, uint64_t key, size_t *at);

void tally_hash_map_close(tally_hash_map *m);

#endif
