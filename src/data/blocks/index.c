/* index.c — the list of a store's units and blocks, and its copy in the cache. */

#include "data/blocks/internal.h"
#include "data/blocks/replay.h"

#include <xxhash.h>

const tally_store_index *tally_store_index_of(const tally_block_store *store)
{
    return &store->index;
}

bool store_load_index(tally_block_store *s)
{
    TALLY_SCOPED_STRBUF file = {0};
    size_t at = 0;

    if (!tally_replay_load(s->replay_name, &file) &&
        !tally_cache_load(&s->cache, s->key[s->input.count], &file, NULL))
        return false;
    for (size_t i = 0; i < s->input.count; i++) {
        const unit_record *r = (const void *)((const char *)file.at + at);

        if (file.n - at < sizeof *r || file.n - at < r->size) return false;
        tally_strbuf_add(&s->unit[i].record, r, r->size);
        at += r->size;
    }
    return true;
}

tally_status store_save_index(tally_block_store *s, bool to_cache)
{
    TALLY_SCOPED_STRBUF file = {0};

    for (size_t i = 0; i < s->input.count && (to_cache || s->replay_name); i++)
        tally_strbuf_add(&file, s->unit[i].record.at, s->unit[i].record.n);
    if (to_cache && file.n && !file.failed)
        tally_cache_save(&s->cache, s->key[s->input.count], tally_strbuf_text(&file));
    if (!s->replay_name) return TALLY_OK;
    TALLY_TRY(tally_strbuf_status(&file));
    return tally_replay_save(s->replay_name, tally_strbuf_text(&file));
}

void store_index_add(tally_block_store *s, const unit_record *record,
                     tally_unit_info info)
{
    tally_store_index *x = &s->index;

    if (info.input != SIZE_MAX)
        info.summary = (tally_passage){(const char *)(record->block + record->blocks),
                                       record->summary_bytes};
    info.first_row = x->rows;
    info.first_block = x->blocks;
    info.blocks = record->blocks;
    for (size_t i = 0; i < record->blocks; i++) {
        tally_block_info b = {
            .first_row = x->rows, .rows = record->block[i].rows, .unit = x->units};

        for (size_t a = 0; a < TALLY_BLOCK_ARRAYS; a++)
            b.bytes += record->block[i].array[a].bytes;
        tally_strbuf_add(&s->block_infos, &b, sizeof b);
        x->rows += b.rows;
        x->bytes += b.bytes;
    }
    info.rows = x->rows - info.first_row;
    tally_strbuf_add(&s->unit_infos, &info, sizeof info);
    x->blocks += record->blocks;
    if (info.input == 0) x->first_own = x->units;
    x->own_units += info.input != SIZE_MAX;
    x->units++;
    x->hash = XXH3_64bits_withSeed(record, record->size, x->hash);
}

tally_status store_index_finish(tally_block_store *s)
{
    tally_store_index *x = &s->index;

    TALLY_TRY(tally_strbuf_status(&s->unit_infos));
    TALLY_TRY(tally_strbuf_status(&s->block_infos));
    x->unit = s->unit_infos.at;
    x->block = s->block_infos.at;
    while (x->rows >> s->shift > 4 * x->blocks)
        s->shift++;
    s->block = tally_arena_allocate(&s->arena, x->blocks + 1, sizeof *s->block);
    s->ahead.queue = tally_arena_allocate(&s->arena, x->blocks + 1, sizeof(size_t));
    s->block_near =
        tally_arena_allocate(&s->arena, (x->rows >> s->shift) + 1, sizeof(size_t));
    TALLY_TRY(tally_arena_check(&s->arena, "the index of %zu blocks", x->blocks));
    for (size_t b = 0, i = 0; b < x->blocks; b++)
        while (i << s->shift < x->block[b].first_row + x->block[b].rows)
            s->block_near[i++] = b;
    return TALLY_OK;
}
