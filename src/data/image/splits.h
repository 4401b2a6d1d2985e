/* splits.h — pictures with their classes: those that train, validate and test. */

#ifndef TALLY_DATA_IMAGE_SPLITS_H
#define TALLY_DATA_IMAGE_SPLITS_H

#include "data/image/cache.h"
#include "data/image/image_schema.h"

typedef struct tally_image_samples {
    const uint8_t **pixels; /* owned; each borrowed from where it is mapped */
    int32_t *label;         /* owned */
    size_t count, capacity;
} tally_image_samples;

typedef struct tally_image_splits {
    tally_image_samples of[3];
    uint64_t sum, squares; /* of the training pixels */
    uint64_t hash;         /* of all */
} tally_image_splits;

tally_status tally_image_splits_add(tally_image_splits *s, tally_split set,
                                    const uint8_t *pixels, int32_t label,
                                    const tally_image_stats *stats);

/* All good pictures of a folder.
 *
 * share       of each class that tests, where the folder has no sets of its own
 * schema      its classes, when it has any; else it gets those that have pictures
 * unlabelled  nobody asks for classes: none is refused, and all pictures stay together
 *
 * Returns TALLY_FORMAT where the folders are no classes, or TALLY_MEMORY. */
tally_status tally_image_splits_fill(tally_image_splits *s, const tally_image_list *l,
                                     const tally_image_cache *c, double fraction,
                                     tally_image_schema *schema, bool unlabelled);

/* What was understood of the folder, and which files were left out, in a sentence. */
void tally_image_splits_summary(const tally_image_splits *s, const tally_image_list *l,
                                const tally_image_cache *c,
                                const tally_image_schema *schema, char *text,
                                size_t most);

void tally_image_splits_close(tally_image_splits *s);

#endif
