/* png.c — decodes PNG files with libpng.
 *
 * Grayscale and palette images become RGB, and transparency is blended onto white.
 *  A file with all its pixels is accepted, whatever follows them.
 *
 * Memory: one row, or all rows of an interlaced image. */

#include "data/image/decode/formats.h"
#include "data/io/file.h"

#include <png.h>
#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct reader {
    png_structp png;
    png_infop info;
    jmp_buf jump;
    char why[128];
    const uint8_t *bytes;
    size_t left; /* unread bytes */
    uint8_t *rows;
    tally_resample *to;
} reader;

static void on_error(png_structp png, png_const_charp why)
{
    reader *r = png_get_error_ptr(png);

    snprintf(r->why, sizeof r->why, "%s", why);
    longjmp(r->jump, 1);
}

static void ignore(png_structp png, png_const_charp why)
{
    (void)png;
    (void)why;
}

static void read_bytes(png_structp png, png_bytep to, size_t n)
{
    reader *r = png_get_io_ptr(png);

    if (n > r->left) png_error(png, "unexpected end of file");
    memcpy(to, r->bytes, n);
    r->bytes += n;
    r->left -= n;
}

/* The eXIf chunk may follow the pixels.  A chunk is length, type, data and checksum. */
static int orientation_of(const uint8_t *png, size_t n)
{
    enum { SIGNATURE = 8, AROUND = 12 };

    for (size_t at = SIGNATURE; n > AROUND && at < n - AROUND;) {
        size_t length = tally_unsigned_at(png + at, 4, false);

        if (length > n - AROUND - at) break;
        if (memcmp(png + at + 4, "eXIf", 4) == 0)
            return tally_exif_orientation(png + at + 8, length);
        at += AROUND + length;
    }
    return 1;
}

static tally_status read_rows(reader *r, size_t height, size_t width, int passes,
                              bool deep)
{
    const size_t stride = (deep ? 8 : 4) * width;

    r->rows = calloc(passes > 1 ? height : 1, stride);
    if (!r->rows) return TALLY_FAIL(MEMORY, "no memory for an image");
    for (int pass = 1; pass < passes; pass++)
        for (size_t y = 0; y < height; y++)
            png_read_row(r->png, r->rows + y * stride, NULL);
    for (size_t y = 0; y < height; y++) {
        uint8_t *row = r->rows + (passes > 1 ? y * stride : 0);

        png_read_row(r->png, row, NULL);
        if (deep) {
            tally_resample_deep_row(r->to, (void *)row, width);
        } else {
            tally_blend_on_white(row, width);
            tally_resample_row(r->to, row);
        }
    }
    return TALLY_OK;
}

static tally_status decode(reader *r)
{
    png_structp png = r->png;
    const int orientation = orientation_of(r->bytes, r->left);

    png_set_read_fn(png, r, read_bytes);
    png_set_user_limits(png, PNG_UINT_31_MAX,
                        PNG_UINT_31_MAX); /* ours are checked below */
    png_read_info(png, r->info);
    size_t height = png_get_image_height(png, r->info),
           width = png_get_image_width(png, r->info);
    TALLY_TRY(tally_resample_begin(r->to, height, width, orientation));
    r->to->has_16_bits = png_get_bit_depth(png, r->info) == 16;
    const bool deep = r->to->has_16_bits && r->to->format.deep;

    png_set_expand(png);
    if (!deep) png_set_scale_16(png);
    if (deep && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__) png_set_swap(png);
    png_set_gray_to_rgb(png);
    png_set_add_alpha(png, deep ? 0xffff : 0xff, PNG_FILLER_AFTER);
    int passes = png_set_interlace_handling(png);
    png_read_update_info(png, r->info);
    return read_rows(r, height, width, passes, deep);
}

static tally_status try_decode(reader *r)
{
    if (!r->info) return TALLY_FAIL(MEMORY, "no memory for an image");
    if (setjmp(r->jump)) return TALLY_FAIL(FORMAT, "corrupt file: %s", r->why);
    return decode(r);
}

tally_status tally_png_read(const uint8_t *bytes, size_t n, tally_resample *to)
{
    reader r = {.to = to, .bytes = bytes, .left = n};

    r.png = png_create_read_struct(PNG_LIBPNG_VER_STRING, &r, on_error, ignore);
    r.info = r.png ? png_create_info_struct(r.png) : NULL;
    tally_status status = try_decode(&r);
    png_destroy_read_struct(&r.png, &r.info, NULL);
    free(r.rows);
    return status;
}
