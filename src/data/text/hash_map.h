/* hash_map.h — numbers of 64 bits, and which came first, second, ... */

#ifndef TALLY_DATA_TEXT_HASH_MAP_H
#define TALLY_DATA_TEXT_HASH_MAP_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

/* Zeroed, it is empty. */
typedef struct tally_hash_map {
    uint64_t *key; /* owned; in the order in which they came */
    size_t count, capacity;
    uint32_t *slot; /* owned; 1 + the place of a key; 0: nothing */
    size_t slots;   /* a power of 2 */
} tally_hash_map;

/* Its place among the keys, or count: it is none of them. */
size_t tally_hash_map_find(const tally_hash_map *m, uint64_t key);

/* *at <- the same, once a key that is new has been added.  TALLY_MEMORY. */
tally_status tally_hash_map_insert(tally_hash_map *m, uint64_t key, size_t *at);

void tally_hash_map_close(tally_hash_map *m);

#endif
