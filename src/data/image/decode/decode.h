/* decode.h — decodes an image file to pixels of a fixed format. */

#ifndef TALLY_DATA_IMAGE_DECODE_DECODE_H
#define TALLY_DATA_IMAGE_DECODE_DECODE_H

#include "data/image/decode/resample.h"
#include "data/io/file_type.h"

/* Zero-initialize it and set to.format.  Buffers are reused between files. */
typedef struct tally_image_decoder {
    tally_resample to;
    uint8_t *bytes; /* owned; the file's contents */
    size_t capacity;
    tally_file_kind kind; /* of the last file */
} tally_image_decoder;

/* pixels <- the image, planar and upright: tally_image_bytes of the format.
 *
 * Returns TALLY_FORMAT if the file cannot be decoded, or is no image (*unsupported);
 * that error message omits the file name.  Other failures, such as I/O errors, return
 * TALLY_FILE or a similar status and name the file. */
tally_status tally_image_decode(tally_image_decoder *r, const char *path,
                                uint8_t *pixels, bool *unsupported);

/* Decodes an image in memory. */
tally_status tally_image_decode_bytes(tally_image_decoder *r, const void *bytes,
                                      size_t n, uint8_t *pixels);

/* Whether a file has the signature of an image. */
bool tally_image_is_file(const char *path);
bool tally_image_is_encoded(const void *bytes, size_t n);

void tally_image_decoder_close(tally_image_decoder *r);

#endif
