/* images.h — labelled 8-bit pictures in memory, behind every source of them. */

#ifndef TALLY_DATA_IMAGES_H
#define TALLY_DATA_IMAGES_H

#include "tally/source.h"

#include "data/image/idx_parse.h"
#include "data/image/image_schema.h"
#include "data/io/file.h"

/* The words of an option `scale`, in the order of tally_scale. */
#define TALLY_SCALES "standard|unit|none|centred"
#define TALLY_SCALE_HELP                                                               \
    "standard: (x - mean) / std of all training pixels; unit: x / "                    \
    "maximum value; centred: unit, minus the mean training image"

/* At a constant learning rate the last weights are noisy, and the running statistics of batch
 * normalization lag behind them.  An optimizer that is named, or a model with its learning
 * rate, was chosen for a constant rate.  run/plan adds epochs for a small
 * set. */
#define TALLY_IMAGE_DEFAULTS                                                              \
    "model=resnet:depth=8\n"                                                              \
    "if !rule !given:rule !batch_schedule !given:rate implies fallback.schedule=cosine\n" \
    "if !rule !given:rule !batch_schedule !given:model implies fallback.schedule=cosine"

typedef enum tally_scale {
    TALLY_SCALE_STANDARD,
    TALLY_SCALE_UNIT,
    TALLY_SCALE_NONE,
    TALLY_SCALE_CENTRED
} tally_scale;

/* The four IDX files of a set. */
typedef enum tally_picture_part {
    TALLY_TRAIN_IMAGES,
    TALLY_TRAIN_LABELS,
    TALLY_TEST_IMAGES,
    TALLY_TEST_LABELS,
    TALLY_PICTURE_PARTS
} tally_picture_part;

typedef struct tally_images {
    tally_data_file file[TALLY_PICTURE_PARTS]; /* owned */
    tally_idx idx[TALLY_PICTURE_PARTS];        /* point into file */
    tally_real value[256];                     /* of each pixel byte, scaled */
    tally_image_schema schema;                 /* owned; of the training pictures */
} tally_images;

/* s->inner <- pictures without files, which the member then fills; owned by s.  Returns
 * TALLY_MEMORY. */
tally_status tally_images_new(tally_source *s, tally_images **p);

/* Reads the four files, checks that they belong together, and fills s.  Under the schema
 * of other pictures they are scaled as those, and have their classes.
 *
 * classes  0: the largest training label + 1
 * scale    a tally_scale, as the option has it
 * white    the largest value a pixel can have: x / white is in [0, 1]
 *
 * Returns TALLY_FORMAT, or TALLY_OPTION when pixels cannot be scaled so.  Local. */
tally_status tally_images_open(tally_source *s, uint64_t classes, int scale,
                               unsigned white);

/* The same of test images alone, for answers: they have no labels, and their scale is
 * that of s->schema.  Returns TALLY_OPTION when that is of no pictures. */
tally_status tally_images_open_bare(tally_source *s);

/* The fetch and close of their tables. */
tally_status tally_images_fetch(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *x,
                                int32_t *label);
void tally_images_close(tally_source *s);

#endif
