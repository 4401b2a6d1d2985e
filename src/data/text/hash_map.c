/* hash_map.c — maps 64-bit keys to their order of insertion.
 *
 * Open addressing with linear probing, at most half full (Knuth, The Art of Computer
 * Programming 3, 6.4, algorithm L). */

#include "data/text/hash_map.h"

#include <stdlib.h>

/* The slot that holds the key, or the empty slot where it belongs. */
static size_t probe(const tally_hash_map *m, uint64_t key)
{
    uint64_t mixed = key * UINT64_C(0x9e3779b97f4a7c15);
    size_t i = (size_t)(mixed ^ mixed >> 32) & (m->slots - 1);

    while (m->slot[i] && m->key[m->slot[i] - 1] != key)
        i = (i + 1) & (m->slots - 1);
    return i;
}

size_t tally_hash_map_find(const tally_hash_map *m, uint64_t key)
{
    uint32_t entry = m->slots ? m->slot[probe(m, key)] : 0;

    return entry ? entry - 1 : m->count;
}

static tally_status grow(tally_hash_map *m)
{
    size_t capacity = m->capacity ? 2 * m->capacity : 512;
    uint64_t *key =
        capacity < UINT32_MAX / 2 ? realloc(m->key, capacity * sizeof *key) : NULL;
    uint32_t *slot = key ? calloc(2 * capacity, sizeof *slot) : NULL;

    if (key) m->key = key;
    if (!slot)
        return TALLY_FAIL(MEMORY, "no memory for a table of %zu words", capacity);
    free(m->slot);
    m->slot = slot;
    m->capacity = capacity;
    m->slots = 2 * capacity;
    for (size_t i = 0; i < m->count; i++)
        m->slot[probe(m, m->key[i])] = (uint32_t)i + 1;
    return TALLY_OK;
}

tally_status tally_hash_map_insert(tally_hash_map *m, uint64_t key, size_t *at)
{
    if (m->count == m->capacity) TALLY_TRY(grow(m));
    size_t i = probe(m, key);
    if (!m->slot[i]) {
        m->key[m->count++] = key;
        m->slot[i] = (uint32_t)m->count;
    }
    *at = m->slot[i] - 1;
    return TALLY_OK;
}

void tally_hash_map_close(tally_hash_map *m)
{
    free(m->key);
    free(m->slot);
    *m = (tally_hash_map){0};
}
