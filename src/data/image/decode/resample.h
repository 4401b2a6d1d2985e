/* resample.h — a picture of any size as one of another size, row by row. */

#ifndef TALLY_DATA_IMAGE_DECODE_RESAMPLE_H
#define TALLY_DATA_IMAGE_DECODE_RESAMPLE_H

#include "tally/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* What becomes of every picture. */
typedef struct tally_image_format {
    size_t shape[3]; /* channels: 3 are red, green and blue, 1 is grey; height, width */
    bool stretch;    /* all of it, whatever its sides; else the middle, as it is */
} tally_image_format;

size_t tally_image_bytes(const tally_image_format *format);

/* Where the places of one side come from: place i is the sum of weight[i * most + k]
 * times that of first[i] + k, k < count[i]. */
typedef struct tally_taps {
    size_t outputs, most;
    size_t *first, *count; /* owned, as is weight */
    float *weight;
    size_t first_capacity, count_capacity, weight_capacity;
} tally_taps;

/* Zeroed but for the form, it is ready; it keeps its memory from picture to picture. */
typedef struct tally_resample {
    tally_image_format format;
    int orientation; /* of the picture at hand, as Exif has it: 1 to 8 */
    size_t row;      /* that comes next */
    size_t low;      /* places down the side that are done */
    tally_taps across, down;
    float *line,
        *sum; /* owned; a row, and all rows, of the new size: 3 values a pixel */
    size_t line_capacity, sum_capacity;
} tally_resample;

/* Begins a picture that is stored so.  TALLY_FORMAT: it is too large, or empty. */
tally_status tally_resample_begin(tally_resample *r, size_t height, size_t width,
                                  int orientation);

/* The next row, from the top: red, green and blue of each pixel. */
void tally_resample_row(tally_resample *r, const uint8_t *rgb);

/* pixels[0 .. channels × height × width) <- the picture, upright. */
void tally_resample_end(const tally_resample *r, uint8_t *pixels);

void tally_resample_close(tally_resample *r);

#endif
