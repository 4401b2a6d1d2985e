/* decode.h — a file with a picture, as bytes of one form. */

#ifndef TALLY_DATA_IMAGE_DECODE_DECODE_H
#define TALLY_DATA_IMAGE_DECODE_DECODE_H

#include "data/image/decode/resample.h"

/* Zeroed but for to.form, it is ready; it keeps its memory from file to file. */
typedef struct tally_image_decoder {
    tally_resample to;
    uint8_t *bytes; /* owned; of the file */
    size_t capacity;
} tally_image_decoder;

/* pixels[0 .. channels × height × width) <- the picture in the file: planes, upright.
 *
 * Returns TALLY_FORMAT where there is none to be had: *foreign: the file is neither PNG
 * nor JPEG; else it is damaged.  The sentence follows the file's name.  All else that
 * keeps it from being read, such as a disk, is no fault of the file: TALLY_FILE and the
 * like, with its name. */
tally_status tally_image_decode(tally_image_decoder *r, const char *path,
                                uint8_t *pixels, bool *unsupported);

/* Whether a file begins as PNG or JPEG do. */
bool tally_image_is_file(const char *path);

void tally_image_decoder_close(tally_image_decoder *r);

#endif
