/* image_schema.h — the shape, scaling and classes of images, to and from JSON. */

#ifndef TALLY_DATA_IMAGE_IMAGE_SCHEMA_H
#define TALLY_DATA_IMAGE_IMAGE_SCHEMA_H

#include "tally/layout.h"

#include "data/image/decode/resample.h"
#include "data/schema.h"

#include <stdint.h>

/* n S2 <= 255^2 n^2 overflows 64 bits from n = 2^24 pixels on. */
__extension__ typedef unsigned __int128 tally_wide_sum;

/* A pixel x becomes (x - from) / by, minus its mean over the training images. */
typedef struct tally_image_schema {
    size_t shape[3]; /* channels, height, width */
    size_t classes;  /* 0: unknown */
    double from, by,
        white; /* white: the largest value of a pixel; 0 is black.  -1: unbounded */
    tally_real *mean; /* owned; the scaled mean image; NULL: 0 */
    char **name;      /* owned; class names; NULL: classes are numbers */
    size_t name_capacity;
    int fit; /* how image files are resized to that shape: a tally_image_fit */
    /* The bit depth of image files: 8, or 16 if a pixel x has the fraction of a 16-bit value /
     * 257.  0 if the images are arrays. */
    int bits;
    bool splits_by_resized; /* the hash that chooses test images is of resized pixels */
    bool channels_last;     /* in the training array */
    tally_resizing resizing;
    bool has_aliases; /* of a published model: model/pretrained/classifier/schema.c */
    /* target: owned; of a regression, which has one class; else TALLY_IGNORED. */
    tally_column target;
} tally_image_schema;

/* The one class of the images that have a regression target. */
#define TALLY_TARGET_CLASS "target"

/* The ways to fit an image to the output, in the order of the option's choices. */
#define TALLY_IMAGE_FITS "crop|stretch"

typedef enum tally_image_fit {
    TALLY_FIT_CROP,    /* center crop */
    TALLY_FIT_STRETCH, /* ignore the aspect ratio */
    TALLY_FIT_UNKNOWN  /* the training images did not come from image files */
} tally_image_fit;

/* Appends a class with a copy of the name.  Returns TALLY_MEMORY. */
tally_status tally_image_schema_add_class(tally_image_schema *schema, const char *name);

/* The class with that name, or with that number if classes have no names; -1: none. */
int32_t tally_image_schema_class(const tally_image_schema *schema, const char *name);

/* The caller frees the text; NULL if out of memory. */
char *tally_image_schema_print(const tally_image_schema *schema);

/* Parses text into schema; classes is 0 if text is NULL or describes other data.  Close
 * schema also after a failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_image_schema_parse(tally_image_schema *schema, const char *text);

/* from <- the mean, by <- the standard deviation of n pixels, given their sum and sum
 * of squares. */
void tally_image_schema_standard(tally_image_schema *schema, size_t n, uint64_t sum,
                                 tally_wide_sum squares);

/* value[i] <- the scaled value of byte i, before the mean image is subtracted. */
void tally_image_schema_values(const tally_image_schema *schema, tally_real value[256]);

/* x <- n pixels looked up in `value`, minus the mean image (NULL: none). */
void tally_image_convert(const tally_real value[256], const tally_real *mean,
                         const uint8_t *pixels, size_t n, tally_real *x);

/* x <- n 16-bit pixels, normalized as the schema says. */
void tally_image_convert_deep(const tally_image_schema *schema, const void *pixels,
                              size_t n, tally_real *x);

void tally_image_schema_close(tally_image_schema *schema);

#endif
