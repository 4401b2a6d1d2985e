/* formats.h — PNG and JPEG, each by its library, where this Tally was built with it. */

#ifndef TALLY_DATA_IMAGE_DECODE_FORMATS_H
#define TALLY_DATA_IMAGE_DECODE_FORMATS_H

#include "data/image/decode/resample.h"

/* The picture in bytes[0..n) into `to`, which then holds it whole.  Returns TALLY_FORMAT
 * where it is damaged, with a sentence that follows the file's name; TALLY_MEMORY;
 * TALLY_UNSUPPORTED without the library. */
tally_status tally_png_read(const uint8_t *bytes, size_t n, tally_resample *to);
tally_status tally_jpeg_read(const uint8_t *bytes, size_t n, tally_resample *to);

/* The orientation in the TIFF structure of Exif: 1 to 8; 1 where none is said. */
int tally_exif_orientation(const uint8_t *tiff, size_t n);

#endif
