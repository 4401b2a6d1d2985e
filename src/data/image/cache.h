/* cache.h — the images of a folder, decoded once and memory-mapped from disk. */

#ifndef TALLY_DATA_IMAGE_CACHE_H
#define TALLY_DATA_IMAGE_CACHE_H

#include "data/image/decode/resample.h"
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
    bool is_png_or_jpeg;
    uint32_t why; /* if damaged: offset of the error message in the block's text */
} tally_image_stats;

tally_image_stats tally_image_measure(const uint8_t *pixels, size_t n);

/* Consecutive files of a list, as stored on disk. */
typedef struct tally_image_block {
    size_t first, count;
    uint64_t key;
    uint8_t *at; /* mapped: the pixels of each file, stats, text, trailer */
    size_t bytes;
    const tally_image_stats *stats;
    const char *text;
} tally_image_block;

typedef struct tally_image_cache {
    char folder[4096];
    tally_image_format format;
    tally_image_block *block; /* owned */
    size_t count;
    bool made; /* this process has created a block */
} tally_image_cache;

/* Maps the cached images and decodes the missing ones.  Processes that open the same
 * folder at the same time share the work, also across machines and runs.
 *
 * folder  NULL: the user's default cache
 * l       borrowed until the call returns
 *
 * Close c also after a failure.  Returns TALLY_FILE, TALLY_MEMORY, or TALLY_UNSUPPORTED
 * if this build lacks a decoder. */
tally_status tally_image_cache_open(tally_image_cache *c, const char *folder,
                                    const tally_image_list *l,
                                    const tally_image_format *format);

/* Whether any file has 16 bits per value. */
bool tally_image_cache_has_16_bits(const tally_image_cache *c);

void tally_image_cache_close(tally_image_cache *c);

#endif
