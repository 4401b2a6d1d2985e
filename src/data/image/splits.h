/* splits.h — assigns labeled images to the training, validation and test sets. */

#ifndef TALLY_DATA_IMAGE_SPLITS_H
#define TALLY_DATA_IMAGE_SPLITS_H

#include "data/image/cache.h"
#include "data/image/image_schema.h"

typedef struct tally_image_samples {
    const tally_image_cache *cache; /* NULL: the pixels are CIFAR's */
    uint64_t *place; /* owned: a row of its store, or as for tally_cifar_pixels */
    uint64_t *hash;  /* owned: of the resized pixels */
    int32_t *label;  /* owned */
    size_t count, capacity;
    uint64_t first,
        total; /* samples of the earlier hosts and of all, once they are joined */
} tally_image_samples;

typedef struct tally_image_splits {
    tally_image_samples of[3];
    uint64_t sum; /* of the training pixels, as is squares */
    tally_wide_sum squares;
    uint64_t hash;           /* of all samples */
    tally_strbuf targets[3]; /* double: of each sample of a regression */
} tally_image_splits;

tally_status tally_image_splits_add(tally_image_splits *s, tally_split set,
                                    uint64_t place, int32_t label,
                                    const tally_image_stats *stats);

typedef enum tally_folder_role {
    TALLY_FOLDER_ALL_SPLITS,
    TALLY_FOLDER_WITHOUT_TEST, /* another folder is the test set */
    TALLY_FOLDER_VALIDATION,   /* its validation set, else its training images */
    TALLY_FOLDER_TEST /* its test set, else its validation set, else all its images */
} tally_folder_role;

/* A folder with its decoded images; all owned. */
typedef struct tally_image_folder {
    tally_folder_role role;
    bool lacks_validation; /* another folder is the validation set */
    tally_strbuf shards;   /* their plan, if it has shards instead of image files */
    tally_image_list list;
    tally_image_cache cache;
    size_t passed_over; /* images of the splits that its role does not use */
} tally_image_folder;

/* Adds the decodable images of a folder.
 *
 * fraction    of each class for the test set, unless the folder has its own splits
 * schema      supplies the classes if it has any; otherwise receives them
 * unlabelled  labels are not needed: any class is accepted, and no split is made
 *
 * Returns TALLY_FORMAT for a class without training images, or TALLY_MEMORY. */
tally_status tally_image_splits_fill(tally_image_splits *s, tally_image_folder *folder,
                                     double fraction, tally_image_schema *schema,
                                     bool unlabelled);

/* Makes the totals and the sums those of all hosts (hosts.h). */
tally_status tally_image_splits_join(tally_image_splits *s);

/* Tells the source's users which blocks hold these samples.  Collective as above. */
tally_status tally_image_samples_publish(const tally_image_samples *of,
                                         const tally_source *s, tally_split split);

void tally_image_splits_close(tally_image_splits *s);

#endif
