/* decode.h — decodes an image file to pixels of a fixed format. */

#ifndef TALLY_DATA_IMAGE_DECODE_DECODE_H
#define TALLY_DATA_IMAGE_DECODE_DECODE_H

#include "data/image/decode/resample.h"

/* Zero-initialize it and set to.format.  Buffers are reused between files. */
typedef struct tally_image_decoder {
    tally_resample to;
    uint8_t *bytes; /* owned; the file's contents */
    size_t capacity;
} tally_image_decoder;

/* pixels[0 .. channels × height × width) <- the image, planar and upright.
 *
 * Returns TALLY_FORMAT if the file is corrupt, or neither PNG nor JPEG (*unsupported);
 * that error message omits the file name.  Other failures, such as I/O errors, return
 * TALLY_FILE or a similar status and name the file. */
tally_status tally_image_decode(tally_image_decoder *r, const char *path,
                                uint8_t *pixels, bool *unsupported);

/* Whether a file has a PNG or JPEG signature. */
bool tally_image_is_file(const char *path);

void tally_image_decoder_close(tally_image_decoder *r);

#endif
