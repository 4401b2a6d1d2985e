/* excerpt.h — the blocks that a host keeps of a unit that another host has built. */

#ifndef TALLY_DATA_BLOCKS_EXCERPT_H
#define TALLY_DATA_BLOCKS_EXCERPT_H

#include "data/blocks/internal.h"

/* The place of a unit's excerpt in the store's arrays `key` and `unit`. */
static inline size_t excerpt_of(const tally_block_store *s, size_t unit)
{
    return s->input.count + 1 + unit;
}

/* Call it once the units have their keys. */
void excerpt_set_keys(tally_block_store *s);

/* *record <- the unit_record of this host's excerpt; false, and an empty record, if it has none. */
bool excerpt_load(const tally_block_store *s, size_t unit, tally_strbuf *record);

/* The size of a unit's block in an excerpt and in a message. */
size_t excerpt_block_bytes(const block_record *r);

/* The open files of a whole unit; -1 for one that this host lacks. */
typedef struct excerpt_source {
    int data, input;
} excerpt_source;

void excerpt_source_open(excerpt_source *from, const tally_block_store *s, size_t unit);
void excerpt_source_close(excerpt_source *from);
bool excerpt_source_read(const excerpt_source *from, const block_record *r, char *to);

/* Starts as {0}. */
typedef struct excerpt_writer {
    tally_cache_file file;
    tally_strbuf record; /* empty unless a file is open */
    const unit_record *whole;
} excerpt_writer;

/* Discards an excerpt that was not committed. */
tally_status excerpt_begin(excerpt_writer *w, tally_block_store *s, size_t unit);

/* block: its number in the unit.  bytes: as excerpt_source_read gives them. */
tally_status excerpt_add(excerpt_writer *w, size_t block, const char *bytes);
tally_status excerpt_commit(excerpt_writer *w);
void excerpt_discard(excerpt_writer *w);

#endif
