/* store.c — opens and closes a block store. */

#include "base/system/mapped_files.h"
#include "data/blocks/excerpt.h"
#include "data/blocks/extents.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static tally_status copy_input(tally_block_store *s, const tally_store_input *in)
{
    tally_unit *units = tally_arena_allocate(&s->arena, in->count + 1, sizeof *units);
    const uint64_t seed =
        XXH3_64bits_withSeed(in->kind, strlen(in->kind), in->settings);

    s->key = tally_arena_allocate(&s->arena, 2 * in->count + 1, sizeof *s->key);
    s->unit = tally_arena_allocate(&s->arena, 2 * in->count + 1, sizeof *s->unit);
    TALLY_TRY(tally_arena_check(&s->arena, "a list of %zu units", in->count));
    s->input = *in;
    s->input.units = units;
    for (size_t i = 0; i < in->count; i++) {
        const tally_unit *u = &in->units[i];
        const uint64_t fields[] = {u->stamp, u->offset, u->bytes, sizeof(tally_real)};
        const char *previous = i ? units[i - 1].path : NULL;

        units[i] = *u;
        if (u->path)
            units[i].path = previous && strcmp(previous, u->path) == 0
                                ? previous
                                : tally_arena_adopt(&s->arena, strdup(u->path));
        s->key[i] = XXH3_64bits_withSeed(fields, sizeof fields, seed);
        if (!in->bytes) s->input.bytes += u->bytes;
    }
    s->key[in->count] = XXH3_64bits_withSeed(s->key, in->count * sizeof *s->key, seed);
    excerpt_set_keys(s);
    return tally_arena_check(&s->arena, "a list of %zu units", in->count);
}

tally_status tally_block_store_open(tally_block_store **store,
                                    const tally_store_input *input)
{
    tally_block_store *s = calloc(1, sizeof *s);

    *store = NULL;
    if (!s) return TALLY_FAIL(MEMORY, "no memory for a block store");
    pthread_mutex_init(&s->lock, NULL);
    pthread_mutex_init(&s->ahead.lock, NULL);
    pthread_cond_init(&s->ahead.wake, NULL);
    tally_status status = tally_cache_open(&s->cache, input->folder);

    if (!status) status = copy_input(s, input);
    if (!status) status = store_prepare(s);
    if (status)
        tally_block_store_close(s);
    else
        *store = s;
    return status;
}

void tally_block_store_close(tally_block_store *s)
{
    if (!s) return;
    store_stop_reading(s);
    tally_extents_forget(s);
    store_close_workspace(s, &s->workspace);
    tally_mappings_remove_all(s);
    for (size_t i = 0; i < s->input.count; i++) {
        store_unmap(&s->unit[i].memory);
        tally_strbuf_close(&s->unit[i].record);
        tally_strbuf_close(&s->unit[excerpt_of(s, i)].record);
    }
    tally_strbuf_close(&s->unit_infos);
    tally_strbuf_close(&s->block_infos);
    tally_shared_array_close(&s->shared);
    tally_cache_close(&s->cache);
    tally_arena_free(&s->arena);
    pthread_cond_destroy(&s->ahead.wake);
    pthread_mutex_destroy(&s->ahead.lock);
    pthread_mutex_destroy(&s->lock);
    free(s);
}
