/* resample.h — resizes an image, row by row. */

#ifndef TALLY_DATA_IMAGE_DECODE_RESAMPLE_H
#define TALLY_DATA_IMAGE_DECODE_RESAMPLE_H

#include "tally/status.h"

#include <stddef.h>
#include <stdint.h>

/* The interpolation filters, in the order of the option's choices.  The first maps a central
 * part of any size to the result.  The others are Pillow's filters: the image is resized to
 * whole pixels, and then cropped. */
#define TALLY_INTERPOLATIONS "triangle|bilinear|bicubic"

enum { TALLY_TRIANGLE, TALLY_BILINEAR, TALLY_BICUBIC };

#define TALLY_CROP_OFFSETS "down|even"

typedef struct tally_resizing {
    int interpolation;
    double crop;     /* with Pillow's filters: the part of each side that is kept */
    int crop_offset; /* 1: half a pixel is rounded to even, not down */
} tally_resizing;

/* The format to which every image is converted. */
typedef struct tally_image_format {
    size_t shape[3]; /* channels (3: RGB, 1: gray), height, width */
    bool stretch;    /* ignore the aspect ratio; otherwise crop the center */
    bool deep;       /* a value is a uint16_t, 257 times the byte; otherwise a byte */
    tally_resizing resizing;
} tally_image_format;

size_t tally_image_values(const tally_image_format *format);
size_t tally_image_bytes(const tally_image_format *format);

/* Returns TALLY_FORMAT for an image that is empty or too large. */
tally_status tally_image_check_size(size_t height, size_t width);

/* A row of RGBA becomes RGB, in place. */
void tally_blend_on_white(uint8_t *row, size_t width);

/* Filter taps of one axis: output i is the sum of weight[i * most + k] times input
 * first[i] + k, for k < count[i]. */
typedef struct tally_taps {
    size_t outputs, most;
    size_t *first, *count; /* owned, as is weight */
    float *weight;
    size_t first_capacity, count_capacity, weight_capacity;
} tally_taps;

/* Zero-initialize it and set the format.  Buffers are reused between images. */
typedef struct tally_resample {
    tally_image_format format;
    int orientation;  /* Exif orientation of the current image, 1 to 8 */
    bool has_16_bits; /* the file has; set by its decoder */
    size_t width;     /* of the input */
    uint64_t hash;    /* of its rows so far */
    size_t row;       /* the next input row */
    size_t low;       /* output rows that are finished */
    tally_taps across, down;
    float *line, *sum; /* owned; one resized row, and the output; 3 values per pixel */
    size_t line_capacity, sum_capacity;
} tally_resample;

/* Starts an image of this stored size.  Returns TALLY_FORMAT if it is empty or too
 * large. */
tally_status tally_resample_begin(tally_resample *r, size_t height, size_t width,
                                  int orientation);

/* Adds the next row, from the top, as interleaved RGB. */
void tally_resample_row(tally_resample *r, const uint8_t *rgb);

/* Adds the next row from 16-bit RGBA, which is overwritten. */
void tally_resample_deep_row(tally_resample *r, uint16_t *rgba, size_t width);

/* pixels <- the image, upright: tally_image_bytes of the format. */
void tally_resample_end(const tally_resample *r, uint8_t *pixels);

void tally_resample_close(tally_resample *r);

#endif
