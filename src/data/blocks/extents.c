/* extents.c — which samples of a source lie in which block.
 *
 * The layout of tally_source is fixed, so the extents are in a list beside it. */

#include "data/blocks/extents.h"

#include "base/allocation.h"

#include <pthread.h>
#include <stdlib.h>

typedef struct entry {
    struct entry *next;
    const void *options;
    tally_split split;
    tally_strbuf extents;
} entry;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static entry *entries;

static entry *find(const tally_source *s, tally_split split)
{
    entry *e = entries;

    while (e && (e->options != s->options || e->split != split))
        e = e->next;
    return e;
}

static size_t count_of(const entry *e)
{
    return e ? e->extents.n / sizeof(tally_block_extent) : 0;
}

static tally_status add(const tally_source *s, tally_split split,
                        tally_block_store *store, const uint64_t *samples)
{
    const tally_store_index *index = tally_store_index_of(store);
    entry *e = find(s, split);
    uint64_t first = 0;

    if (!e) {
        e = malloc(sizeof *e);
        if (!e) return TALLY_FAIL(MEMORY, "no memory for a list of blocks");
        *e = (entry){.next = entries, .options = s->options, .split = split};
        entries = e;
    }
    for (size_t i = 0; i < count_of(e); i++)
        first += ((const tally_block_extent *)e->extents.at)[i].rows;
    for (size_t b = 0; b < index->blocks; b++) {
        const tally_block_info *block = &index->block[b];
        const tally_unit_info *unit = &index->unit[block->unit];
        const tally_block_extent x = {.first = first,
                                      .rows = samples ? samples[b] : block->rows,
                                      .bytes = block->bytes,
                                      .lane = unit->lane,
                                      .host = unit->host,
                                      .store = store,
                                      .block = b};

        if (x.rows) tally_strbuf_add(&e->extents, &x, sizeof x);
        first += x.rows;
    }
    return tally_strbuf_status(&e->extents);
}

tally_status tally_source_add_extents(const tally_source *s, tally_split split,
                                      tally_block_store *store, const uint64_t *samples)
{
    pthread_mutex_lock(&lock);
    const tally_status status = add(s, split, store, samples);
    pthread_mutex_unlock(&lock);
    return status;
}

tally_status tally_source_add_row_extents(const tally_source *s, tally_split split,
                                          tally_block_store *store, uint64_t first,
                                          uint64_t rows)
{
    const tally_store_index *index = tally_store_index_of(store);
    TALLY_SCOPED uint64_t *samples = tally_allocate(index->blocks, sizeof *samples);

    if (!samples) return TALLY_FAIL(MEMORY, "no memory for %zu blocks", index->blocks);
    for (size_t i = 0; i < index->blocks; i++) {
        const tally_block_info *b = &index->block[i];

        if (b->first_row >= first && b->first_row < first + rows) samples[i] = b->rows;
    }
    return tally_source_add_extents(s, split, store, samples);
}

const tally_block_extent *tally_source_extents(const tally_source *s, tally_split split,
                                               size_t *count)
{
    pthread_mutex_lock(&lock);
    const entry *e = find(s, split);
    const tally_block_extent *extents = e ? e->extents.at : NULL;

    *count = count_of(e);
    pthread_mutex_unlock(&lock);
    return extents;
}

static bool is_obsolete(const entry *e, const tally_block_store *store)
{
    for (size_t i = 0; i < count_of(e); i++)
        if (((const tally_block_extent *)e->extents.at)[i].store == store) return true;
    return count_of(e) == 0;
}

void tally_extents_forget(const tally_block_store *store)
{
    pthread_mutex_lock(&lock);
    for (entry **link = &entries, *e; (e = *link);) {
        if (!is_obsolete(e, store)) {
            link = &e->next;
            continue;
        }
        *link = e->next;
        tally_strbuf_close(&e->extents);
        free(e);
    }
    pthread_mutex_unlock(&lock);
}
