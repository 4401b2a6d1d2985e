/* cache.h — decoded images in the block store. */

#ifndef TALLY_DATA_IMAGE_CACHE_H
#define TALLY_DATA_IMAGE_CACHE_H

#include "base/allocation.h"
#include "data/blocks/store.h"
#include "data/image/decode/decode.h"
#include "data/image/folder/list.h"

typedef enum tally_image_state {
    TALLY_IMAGE_GOOD,
    TALLY_IMAGE_DAMAGED,
    TALLY_IMAGE_UNSUPPORTED /* the file is no image */
} tally_image_state;

/* Statistics of an image's pixels, or the reason why a file has none. */
typedef struct tally_image_stats {
    uint64_t hash, sum, squares;
    uint64_t original; /* a hash of the image before it is resized */
    uint16_t state;
    bool has_16_bits;
    uint8_t unused; /* the struct is stored, so it has no padding */
    uint32_t text;  /* offset in the unit's text of its error message, or its label */
} tally_image_stats;

tally_image_stats tally_image_measure(const uint8_t *pixels, size_t n);

uint64_t tally_image_format_hash(const tally_image_format *format, uint64_t user);

/* Consecutive entries of a list. */
typedef struct tally_image_unit {
    size_t first, count;
    const tally_image_stats *stats;
    const char *text;
} tally_image_unit;

/* Set the first group in a zeroed struct. */
typedef struct tally_image_cache {
    const char *folder; /* NULL: the default */
    tally_image_format format;

    tally_block_store *store;
    tally_image_unit *unit; /* of this host */
    size_t count;
    uint64_t first_row; /* in the store, of this host's first image */
    size_t block_images;
    tally_arena arena; /* also for the context of `build` */
} tally_image_cache;

/* input: its units, and a `build` that uses the writer below.  images: about how many they have.
 * Close c also after a failure.  Collective. */
tally_status tally_image_cache_open(tally_image_cache *c, uint64_t images,
                                    tally_store_input input);

/* The pixels of a row of the store. */
tally_status tally_image_cache_pixels(const tally_image_cache *c, uint64_t row,
                                      const uint8_t **pixels);

/* Whether any file has 16 bits per value. */
bool tally_image_cache_has_16_bits(const tally_image_cache *c);

void tally_image_cache_close(tally_image_cache *c);

/* Writes one unit.  Starts as {0}. */
typedef struct tally_image_writer {
    tally_image_decoder decoder;
    tally_unit_writer *out;
    uint8_t *pixels; /* of a block */
    size_t count, capacity, each;
    tally_strbuf text;
} tally_image_writer;

tally_status tally_image_writer_open(tally_image_writer *w, const tally_image_cache *c,
                                     tally_unit_writer *out);

/* Where the next image belongs, before it is added.  text may be NULL. */
uint8_t *tally_image_writer_pixels(const tally_image_writer *w);
tally_status tally_image_writer_add_decoded(tally_image_writer *w,
                                            tally_image_state state, const char *text);

tally_status tally_image_writer_finish(tally_image_writer *w);
void tally_image_writer_close(tally_image_writer *w);

#define TALLY_SCOPED_IMAGE_WRITER                                                      \
    __attribute__((cleanup(tally_image_writer_close))) tally_image_writer

#endif
