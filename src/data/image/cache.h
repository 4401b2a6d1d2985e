/* cache.h — the pictures of a folder, decoded once and mapped from disk. */

#ifndef TALLY_DATA_IMAGE_CACHE_H
#define TALLY_DATA_IMAGE_CACHE_H

#include "data/image/decode/resample.h"
#include "data/image/folder.h"

typedef enum tally_picture_state {
    TALLY_PICTURE_GOOD,
    TALLY_PICTURE_DAMAGED,
    TALLY_PICTURE_FOREIGN /* the file is neither PNG nor JPEG */
} tally_picture_state;

/* What is known of the pixels of a picture, and of a file that has none. */
typedef struct tally_picture_facts {
    uint64_t hash, sum, squares;
    uint32_t state;
    uint32_t why; /* it is damaged: a sentence at that place of the block's text */
} tally_picture_facts;

tally_picture_facts tally_picture_measure(const uint8_t *pixels, size_t n);

/* Some files of a list, next to each other; as it is on disk. */
typedef struct tally_picture_block {
    size_t first, count;
    uint64_t key;
    uint8_t *at; /* mapped: the pixels of each file, facts, text, and an ending */
    size_t bytes;
    const tally_picture_facts *facts;
    const char *text;
} tally_picture_block;

typedef struct tally_picture_cache {
    char folder[4096];
    tally_picture_form form;
    tally_picture_block *block; /* owned */
    size_t count;
    bool made; /* one of them, just now */
} tally_picture_cache;

/* Opens what is in the cache, and decodes what is not.  Processes that open the same at
 * one time share the work, also those of other machines or runs.
 *
 * folder  NULL: that of the user
 * l       borrowed until it returns
 *
 * It must be closed also after a failure.  Returns TALLY_FILE, TALLY_MEMORY or
 * TALLY_UNSUPPORTED: a library that this build lacks. */
tally_status tally_picture_cache_open(tally_picture_cache *c, const char *folder,
                                      const tally_picture_list *l,
                                      const tally_picture_form *form);

void tally_picture_cache_close(tally_picture_cache *c);

#endif
