/* image_schema.h — how pictures are scaled and how many classes they have, as JSON
 * and back. */

#ifndef TALLY_DATA_IMAGE_IMAGE_SCHEMA_H
#define TALLY_DATA_IMAGE_IMAGE_SCHEMA_H

#include "tally/layout.h"

#include <stdint.h>

/* A pixel x becomes (x - from) / by, less its mean over the training pictures. */
typedef struct tally_image_schema {
    size_t shape[3];        /* channels, height, width */
    size_t classes;         /* 0: it is not known */
    double from, by, white; /* white: the largest value of a pixel; 0 is black */
    tally_real *mean;       /* owned, of each pixel, scaled; NULL: 0 */
    char **name;            /* owned, of each class; NULL: they are numbers */
    int fit; /* how files with one picture each become that shape: a tally_image_fit */
} tally_image_schema;

/* In the order of its words in an option. */
#define TALLY_IMAGE_FITS "crop|stretch"

typedef enum tally_image_fit {
    TALLY_FIT_CROP,    /* their middle */
    TALLY_FIT_STRETCH, /* all of them */
    TALLY_FIT_UNKNOWN  /* nobody has said: the training pictures came otherwise */
} tally_image_fit;

/* Owned by the caller; NULL without memory. */
char *tally_image_schema_print(const tally_image_schema *schema);

/* schema <- what such a text says; classes is 0 when it is NULL or of other data.  It must
 * be closed also after a failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_image_schema_parse(tally_image_schema *schema, const char *text);

/* from <- the mean, by <- the deviation of n pixels, of which these are the sum and the
 * sum of squares. */
void tally_image_schema_standard(tally_image_schema *schema, size_t n, uint64_t sum,
                                 uint64_t squares);

/* value[i] <- a pixel of i, scaled, without the mean picture. */
void tally_image_schema_values(const tally_image_schema *schema, tally_real value[256]);

/* x <- n pixels by such values, less the mean picture (NULL: none). */
void tally_image_convert(const tally_real value[256], const tally_real *mean,
                         const uint8_t *pixels, size_t n, tally_real *x);

void tally_image_schema_close(tally_image_schema *schema);

#endif
