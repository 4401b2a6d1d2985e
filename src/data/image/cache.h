/* cache.h — the pictures of a folder, decoded once and mapped from disk. */

#ifndef TALLY_DATA_IMAGE_CACHE_H
#define TALLY_DATA_IMAGE_CACHE_H

#include "data/image/decode/resample.h"
#include "data/image/folder.h"

typedef enum tally_image_state {
    TALLY_IMAGE_GOOD,
    TALLY_IMAGE_DAMAGED,
    TALLY_IMAGE_UNSUPPORTED /* the file is neither PNG nor JPEG */
} tally_image_state;

/* What is known of the pixels of a picture, and of a file that has none. */
typedef struct tally_image_stats {
    uint64_t hash, sum, squares;
    uint32_t state;
    uint32_t why; /* it is damaged: a sentence at that place of the block's text */
} tally_image_stats;

tally_image_stats tally_image_measure(const uint8_t *pixels, size_t n);

/* Some files of a list, next to each other; as it is on disk. */
typedef struct tally_image_block {
    size_t first, count;
    uint64_t key;
    uint8_t *at; /* mapped: the pixels of each file, facts, text, and an ending */
    size_t bytes;
    const tally_image_stats *stats;
    const char *text;
} tally_image_block;

typedef struct tally_image_cache {
    char folder[4096];
    tally_image_format format;
    tally_image_block *block; /* owned */
    size_t count;
    bool made; /* one of them, just now */
} tally_image_cache;

/* Opens what is in the cache, and decodes what is not.  Processes that open the same at
 * one time share the work, also those of other machines or runs.
 *
 * folder  NULL: that of the user
 * l       borrowed until it returns
 *
 * It must be closed also after a failure.  Returns TALLY_FILE, TALLY_MEMORY or
 * TALLY_UNSUPPORTED: a library that this build lacks. */
tally_status tally_image_cache_open(tally_image_cache *c, const char *folder,
                                    const tally_image_list *l,
                                    const tally_image_format *format);

void tally_image_cache_close(tally_image_cache *c);

#endif
