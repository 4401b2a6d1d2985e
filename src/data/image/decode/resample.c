/* resample.c — resizes an image, row by row.
 *
 *     y[i] = sum_k w(k) x[k] / sum_k w(k),   w(k) = max(0, 1 - |k + 1/2 - c| / r)
 *     c = from + (i + 1/2) s,   r = max(1, s),   s = old size / new size
 *
 * A triangle filter as wide as an output pixel: linear interpolation when enlarging, an
 * average when shrinking, and the identity at equal size (Wolberg, Digital Image
 * Warping, 1990, chapter 5).  It is separable: first horizontal, then vertical.  Published models
 * expect Pillow's pixels: that filter or Keys's cubic one, rounded after each pass.
 *
 * Memory: the output image and one row, whatever the input size. */

#include "data/image/decode/resample.h"

#include "base/allocation.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

static const double pixels_most = 0x1p28; /* more than any camera has */
static const size_t side_most = 1000000;

size_t tally_image_values(const tally_image_format *format)
{
    return format->shape[0] * format->shape[1] * format->shape[2];
}

size_t tally_image_bytes(const tally_image_format *format)
{
    return tally_image_values(format) * (format->deep ? sizeof(uint16_t) : 1);
}

tally_status tally_image_check_size(size_t height, size_t width)
{
    if (height > side_most || width > side_most)
        return TALLY_FAIL(FORMAT, "%zu x %zu pixels, expected sides up to %zu", width,
                          height, side_most);
    if (height && width && (double)height * (double)width <= pixels_most)
        return TALLY_OK;
    return TALLY_FAIL(FORMAT, "%zu x %zu pixels, expected 1 to %.0f million", width,
                      height, pixels_most / 1e6);
}

void tally_blend_on_white(uint8_t *row, size_t width)
{
    uint8_t *rgb = row;

    for (const uint8_t *from = row; width--; from += 4, rgb += 3) {
        unsigned alpha = from[3];

        for (size_t c = 0; c < 3; c++)
            rgb[c] = (uint8_t)((from[c] * alpha + 255 * (255 - alpha) + 127) / 255);
    }
}

/* Keys, Cubic Convolution Interpolation for Digital Image Processing, 1981, with a = -1/2. */
static double cubic(double x)
{
    return x < 1 ? (1.5 * x - 2.5) * x * x + 1 : -0.5 * (((x - 5) * x + 8) * x - 4);
}

/* Output i lies at from + (i + 1/2) step of an axis of `size` pixels. */
typedef struct axis {
    size_t size, outputs;
    double from, step;
} axis;

/* Sets the taps of output i: a filter of scale r around c, clipped to [0, size). */
static void set_taps(tally_taps *t, size_t i, size_t size, double c, double r,
                     bool is_cubic)
{
    const double reach = is_cubic ? 2 : 1;
    float *weight = t->weight + i * t->most;
    size_t end = (size_t)fmin(ceil(c + reach * r), (double)size);
    double sum = 0;

    t->first[i] = (size_t)fmax(floor(c - reach * r), 0);
    t->count[i] = 0;
    for (size_t k = t->first[i]; k < end; k++) {
        const double x = fabs((double)k + 0.5 - c) / r, w = is_cubic ? cubic(x) : 1 - x;

        if (x >= reach && t->count[i] == 0) t->first[i]++;
        if (x >= reach) continue;
        weight[t->count[i]++] = (float)w;
        sum += w;
    }
    for (size_t k = 0; k < t->count[i]; k++)
        weight[k] = (float)((double)weight[k] / sum);
}

static tally_status set_all_taps(tally_taps *t, axis a, bool is_cubic)
{
    const double r = fmax(1, a.step);

    t->outputs = a.outputs;
    t->most = (size_t)ceil((is_cubic ? 4 : 2) * r) + 2;
    TALLY_TRY(tally_array_reserve(&t->first, &t->first_capacity, a.outputs,
                                  sizeof *t->first));
    TALLY_TRY(tally_array_reserve(&t->count, &t->count_capacity, a.outputs,
                                  sizeof *t->count));
    TALLY_TRY(tally_array_reserve(&t->weight, &t->weight_capacity, a.outputs * t->most,
                                  sizeof *t->weight));
    for (size_t i = 0; i < a.outputs; i++)
        set_taps(t, i, a.size, a.from + ((double)i + 0.5) * a.step, r, is_cubic);
    return TALLY_OK;
}

/* Maps the largest central part that has the shape of the result. */
static void map_center(const tally_image_format *format, axis a[2])
{
    const double ratio[] = {(double)a[0].size / (double)a[0].outputs,
                            (double)a[1].size / (double)a[1].outputs};

    for (size_t i = 0; i < 2; i++) {
        const double fraction =
            format->stretch ? 1 : fmin(ratio[0], ratio[1]) / ratio[i];

        a[i].step = fraction * (double)a[i].size / (double)a[i].outputs;
        a[i].from = (1 - fraction) / 2 * (double)a[i].size;
    }
}

/* Maps output pixels to input pixels as torchvision's Resize and CenterCrop do.  is_flipped:
 * the upright image runs against that axis. */
static void map_pixels(const tally_image_format *format, const bool is_flipped[2],
                       axis a[2])
{
    size_t resized[2];

    for (size_t i = 0; i < 2; i++)
        resized[i] = (size_t)((double)a[i].outputs / format->resizing.crop + 1e-9);
    const size_t longer = a[0].size * resized[1] <= a[1].size * resized[0];

    assert(a[!longer].size > 0);
    if (!format->stretch)
        resized[longer] = resized[!longer] * a[longer].size / a[!longer].size;
    for (size_t i = 0; i < 2; i++) {
        const size_t spare = resized[i] - a[i].outputs;
        const size_t offset =
            spare / 2 + (format->resizing.crop_offset && spare % 4 == 3);

        a[i].step = (double)a[i].size / (double)resized[i];
        a[i].from = (double)(is_flipped[i] ? spare - offset : offset) * a[i].step;
    }
}

/* Orientations 5 to 8 swap rows and columns. */
static bool is_transposed(const tally_resample *r)
{
    return r->orientation >= 5;
}

tally_status tally_resample_begin(tally_resample *r, size_t height, size_t width,
                                  int orientation)
{
    TALLY_TRY(tally_image_check_size(height, width));
    r->orientation = orientation >= 1 && orientation <= 8 ? orientation : 1;
    r->row = r->low = 0;
    r->width = width;
    r->hash = 0;
    r->has_16_bits = false;
    size_t down = r->format.shape[is_transposed(r) ? 2 : 1],
           across = r->format.shape[is_transposed(r) ? 1 : 2];
    const int o = r->orientation;
    const bool is_flipped[] = {o == 3 || o == 4 || o == 6 || o == 7,
                               o == 2 || o == 3 || o == 7 || o == 8};
    const int filter = r->format.resizing.interpolation;
    axis axes[] = {
        {height, down  },
        {width,  across}
    };

    if (filter == TALLY_TRIANGLE)
        map_center(&r->format, axes);
    else
        map_pixels(&r->format, is_flipped, axes);
    TALLY_TRY(set_all_taps(&r->down, axes[0], filter == TALLY_BICUBIC));
    TALLY_TRY(set_all_taps(&r->across, axes[1], filter == TALLY_BICUBIC));
    const size_t line = 3 * across, sum = line * down;
    TALLY_TRY(tally_array_reserve(&r->line, &r->line_capacity, line, sizeof *r->line));
    TALLY_TRY(tally_array_reserve(&r->sum, &r->sum_capacity, sum, sizeof *r->sum));
    memset(r->sum, 0, sum * sizeof *r->sum);
    return TALLY_OK;
}

static void shrink_row(const tally_taps *t, const uint8_t *rgb, float *line)
{
    for (size_t i = 0; i < t->outputs; i++, line += 3) {
        const uint8_t *from = rgb + 3 * t->first[i];
        const float *weight = t->weight + i * t->most;
        float red = 0, green = 0, blue = 0;

        for (size_t k = 0; k < t->count[i]; k++, from += 3) {
            red += weight[k] * (float)from[0];
            green += weight[k] * (float)from[1];
            blue += weight[k] * (float)from[2];
        }
        line[0] = red;
        line[1] = green;
        line[2] = blue;
    }
}

/* Resamples a row of 16-bit pixels, to the scale of bytes. */
static void shrink_deep_row(const tally_taps *t, const uint16_t *rgba, float *line)
{
    for (size_t i = 0; i < 3 * t->outputs; i++) {
        const uint16_t *from = rgba + 4 * t->first[i / 3] + i % 3;
        const float *weight = t->weight + i / 3 * t->most;
        float sum = 0;

        for (size_t k = 0; k < t->count[i / 3]; k++)
            sum += weight[k] * (float)from[4 * k];
        line[i] = sum / 257;
    }
}

/* Moves on to the next input row; false if no output row needs it. */
static bool next_row(tally_resample *r)
{
    const tally_taps *t = &r->down;
    const size_t row = r->row++;

    while (r->low < t->outputs && t->first[r->low] + t->count[r->low] <= row)
        r->low++;
    return r->low < t->outputs && t->first[r->low] <= row;
}

static void add_line(tally_resample *r)
{
    const tally_taps *t = &r->down;
    const size_t row = r->row - 1, values = 3 * r->across.outputs;

    for (size_t i = r->low; i < t->outputs && t->first[i] <= row; i++) {
        const float weight = t->weight[i * t->most + row - t->first[i]];
        float *sum = r->sum + i * values;

        for (size_t k = 0; k < values; k++)
            sum[k] += weight * r->line[k];
    }
}

void tally_resample_row(tally_resample *r, const uint8_t *rgb)
{
    r->hash = XXH3_64bits_withSeed(rgb, 3 * r->width, r->hash);
    if (!next_row(r)) return;
    shrink_row(&r->across, rgb, r->line);
    for (size_t k = 0; r->format.resizing.interpolation && k < 3 * r->across.outputs;
         k++)
        r->line[k] = r->line[k] < 0     ? 0
                     : r->line[k] < 255 ? (float)(int)(r->line[k] + 0.5F)
                                        : 255;
    add_line(r);
}

void tally_resample_deep_row(tally_resample *r, uint16_t *rgba, size_t width)
{
    r->has_16_bits = true;
    r->hash = XXH3_64bits_withSeed(rgba, 4 * width * sizeof *rgba, r->hash);
    if (!next_row(r)) return;
    for (uint16_t *p = rgba; p < rgba + 4 * width; p += 4)
        for (size_t c = 0; c < 3 && p[3] != UINT16_MAX; c++)
            p[c] = (uint16_t)((uint32_t)p[c] * p[3] / UINT16_MAX + UINT16_MAX - p[3]);
    shrink_deep_row(&r->across, rgba, r->line);
    add_line(r);
}

/* The stored pixel for row y and column x of the upright image, by the eight values of
 * Orientation (Exif 2.32, 4.6.4). */
static const float *find(const tally_resample *r, size_t y, size_t x)
{
    const int o = r->orientation;
    size_t a = o == 3 || o == 4 || o == 7 || o == 8 ? r->format.shape[1] - 1 - y : y,
           b = o == 2 || o == 3 || o == 6 || o == 7 ? r->format.shape[2] - 1 - x : x;

    return r->sum + 3 * (is_transposed(r) ? b * r->across.outputs + a
                                          : a * r->across.outputs + b);
}

static void store(const tally_image_format *format, uint8_t *pixels, size_t i, float x)
{
    if (x < 0) x = 0; /* the cubic filter overshoots */
    if (format->deep) {
        uint16_t value = (uint16_t)(x < 255 ? 257 * x + 0.5F : UINT16_MAX);

        memcpy(pixels + i * sizeof value, &value, sizeof value);
    } else {
        pixels[i] = (uint8_t)(x < 255 ? x + 0.5F : 255);
    }
}

void tally_resample_end(const tally_resample *r, uint8_t *pixels)
{
    const size_t height = r->format.shape[1], width = r->format.shape[2],
                 plane = height * width;

    for (size_t i = 0; i < plane; i++) {
        const float *rgb = find(r, i / width, i % width);

        if (r->format.shape[0] == 1) /* ITU-R BT.601 */
            store(&r->format, pixels, i,
                  0.299F * rgb[0] + 0.587F * rgb[1] + 0.114F * rgb[2]);
        for (size_t c = 0; c < 3 && r->format.shape[0] == 3; c++)
            store(&r->format, pixels, c * plane + i, rgb[c]);
    }
}

static void close_taps(tally_taps *t)
{
    free(t->first);
    free(t->count);
    free(t->weight);
}

void tally_resample_close(tally_resample *r)
{
    close_taps(&r->across);
    close_taps(&r->down);
    free(r->line);
    free(r->sum);
    *r = (tally_resample){.format = r->format};
}
