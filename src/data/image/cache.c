/* cache.c — decoded images in the block store.
 *
 * A row is the pixels of an image, or zeros if it cannot be decoded.  A unit's summary has the
 * stats of each image and then their texts, so the splits are made without reading a block. */

#include "data/image/cache.h"

#include "base/scalar.h"
#include "data/progress.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

tally_image_stats tally_image_measure(const uint8_t *pixels, size_t n)
{
    tally_image_stats f = {.hash = XXH3_64bits(pixels, n)};

    for (size_t i = 0; i < n; i++) {
        f.sum += pixels[i];
        f.squares += (uint64_t)pixels[i] * pixels[i];
    }
    return f;
}

static tally_image_stats measure_deep(const uint16_t *pixels, size_t n)
{
    tally_image_stats f = {.hash = XXH3_64bits(pixels, n * sizeof *pixels)};

    for (size_t i = 0; i < n; i++) {
        f.sum += pixels[i];
        f.squares += (uint64_t)pixels[i] * pixels[i];
    }
    return f;
}

uint64_t tally_image_format_hash(const tally_image_format *format, uint64_t user)
{
    enum {
        DECODER_VERSION = 3
    }; /* increase when the same file decodes to other pixels or stats */

    const uint64_t fields[] = {DECODER_VERSION,  user,
                               format->deep,     format->shape[0],
                               format->shape[1], format->shape[2],
                               format->stretch};

    const tally_resizing *r = &format->resizing;
    const double resizing[] = {r->interpolation, r->crop, r->crop_offset};
    const uint64_t hash = XXH3_64bits(fields, sizeof fields);

    return r->interpolation ? XXH3_64bits_withSeed(resizing, sizeof resizing, hash)
                            : hash;
}

/* ---- writing ---- */

tally_status tally_image_writer_open(tally_image_writer *w, const tally_image_cache *c,
                                     tally_unit_writer *out)
{
    *w = (tally_image_writer){.decoder.to.format = c->format,
                              .out = out,
                              .capacity = c->block_images,
                              .each = tally_image_bytes(&c->format)};
    w->pixels = malloc(w->capacity * w->each);
    return w->pixels ? TALLY_OK
                     : TALLY_FAIL(MEMORY, "no memory for %zu images", w->capacity);
}

uint8_t *tally_image_writer_pixels(const tally_image_writer *w)
{
    return w->pixels + w->count * w->each;
}

static tally_status flush(tally_image_writer *w)
{
    const size_t count = w->count;

    w->count = 0;
    return tally_unit_add_block(w->out, count,
                                &(tally_block_array){w->pixels, count * w->each}, 1);
}

tally_status tally_image_writer_add_decoded(tally_image_writer *w,
                                            tally_image_state state, const char *text)
{
    const tally_image_decoder *r = &w->decoder;
    const bool good = state == TALLY_IMAGE_GOOD;
    uint8_t *pixels = tally_image_writer_pixels(w);

    if (!good) memset(pixels, 0, w->each);
    tally_image_stats stats =
        r->to.format.deep
            ? measure_deep((const void *)pixels, w->each / sizeof(uint16_t))
            : tally_image_measure(pixels, w->each);

    stats.state = (uint16_t)state;
    stats.original = good ? r->to.hash : 0;
    stats.has_16_bits = good && r->to.has_16_bits;
    stats.text = (uint32_t)w->text.n;
    if (text) tally_strbuf_add(&w->text, text, strlen(text) + 1);
    tally_strbuf_add(tally_unit_summary(w->out), &stats, sizeof stats);
    tally_error_clear();
    tally_progress_advance();
    return ++w->count == w->capacity ? flush(w) : TALLY_OK;
}

tally_status tally_image_writer_finish(tally_image_writer *w)
{
    TALLY_TRY(tally_strbuf_status(&w->text));
    tally_strbuf_add(tally_unit_summary(w->out), w->text.at, w->text.n);
    return flush(w);
}

void tally_image_writer_close(tally_image_writer *w)
{
    tally_image_decoder_close(&w->decoder);
    tally_strbuf_close(&w->text);
    free(w->pixels);
}

/* ---- reading ---- */

tally_status tally_image_cache_open(tally_image_cache *c, uint64_t images,
                                    tally_store_input input)
{
    const size_t each = tally_image_bytes(&c->format);

    input.kind = "images 1";
    input.bytes = images * each;
    c->block_images = tally_max(1, tally_block_bytes(input.bytes) / each);
    input.settings += tally_image_format_hash(&c->format, 0) + c->block_images;
    input.persistent = true;
    input.folder = c->folder;
    c->unit = tally_arena_allocate(&c->arena, input.count + 1, sizeof *c->unit);
    TALLY_TRY(tally_arena_check(&c->arena, "a list of images"));
    TALLY_TRY(tally_block_store_open(&c->store, &input));
    const tally_store_index *index = tally_store_index_of(c->store);

    for (size_t i = 0; i < index->units; i++) {
        const tally_unit_info *u = &index->unit[i];
        const tally_image_stats *stats = (const void *)u->summary.at;

        if (u->input == SIZE_MAX) continue;
        if (!c->count) c->first_row = u->first_row;
        c->unit[c->count++] =
            (tally_image_unit){u->first_row - c->first_row, u->rows, stats,
                               (const char *)(stats + u->rows)};
    }
    return TALLY_OK;
}

tally_status tally_image_cache_pixels(const tally_image_cache *c, uint64_t row,
                                      const uint8_t **pixels)
{
    tally_cursor at = {0};

    TALLY_TRY(tally_store_seek(c->store, row, &at));
    *pixels = (const uint8_t *)at.array[0].at + at.row * tally_image_bytes(&c->format);
    return TALLY_OK;
}

bool tally_image_cache_has_16_bits(const tally_image_cache *c)
{
    for (size_t i = 0; i < c->count; i++)
        for (size_t k = 0; k < c->unit[i].count; k++)
            if (c->unit[i].stats[k].has_16_bits) return true;
    return false;
}

void tally_image_cache_close(tally_image_cache *c)
{
    tally_block_store_close(c->store);
    tally_arena_free(&c->arena);
    *c = (tally_image_cache){0};
}
