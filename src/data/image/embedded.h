/* embedded.h — small data files that are part of the library. */

#ifndef TALLY_DATA_EMBEDDED_H
#define TALLY_DATA_EMBEDDED_H

#include "data/image/images.h"

typedef struct tally_embedded {
    int scale;
} tally_embedded;

extern const tally_option tally_embedded_options[];

/* Fills s with the ten classes of digits in the four packed files of `set`, which are indexed by
 * tally_picture_part; white as in tally_images_open. */
tally_status tally_embedded_digits(tally_source *s, const char *set,
                                   const uint8_t *const *files, const size_t *bytes,
                                   unsigned white);

#endif
