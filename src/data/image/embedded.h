/* embedded.h — small data files that are part of the library. */

#ifndef TALLY_DATA_EMBEDDED_H
#define TALLY_DATA_EMBEDDED_H

#include "data/image/images.h"

/* f <- the unpacked file `name` of src/data/image/embedded, such as
 * "mnist1k-test-labels-idx1-ubyte.gz".  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_embedded_open(tally_data_file *f, const char *name);

/* Fills s with the ten classes of digits in the four files whose names begin with `set`;
 * scale and white as in tally_images_open. */
tally_status tally_embedded_digits(tally_source *s, const char *set, int scale,
                                   unsigned white);

#endif
