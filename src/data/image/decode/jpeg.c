/* jpeg.c — decodes JPEG files with libjpeg-turbo.
 *
 * The decoder downscales a large image by 2, 4 or 8 in the DCT domain, as long as twice
 * the target size remains.  libjpeg fills missing data with gray and only warns; here
 * such warnings mark the image as corrupt.  A file that lacks only its end marker is
 * accepted. */

#include "base/scalar.h"
#include "data/image/decode/formats.h"

#include <setjmp.h>
#include <stdio.h>
#include <string.h>
/* These two need the headers above, in this order. */
/* clang-format off */
#include <jpeglib.h>
#include <jerror.h>

/* clang-format on */

typedef struct reader {
    struct jpeg_decompress_struct jpeg;
    struct jpeg_error_mgr errors;
    jmp_buf jump;
    char why[JMSG_LENGTH_MAX];
    tally_resample *to;
} reader;

/* ---- errors ---- */

static void on_error(j_common_ptr jpeg)
{
    reader *r = jpeg->client_data;

    r->errors.format_message(jpeg, r->why);
    longjmp(r->jump, 1);
}

static bool is_corruption(int code)
{
    return code == JWRN_HIT_MARKER || code == JWRN_HUFF_BAD_CODE ||
           code == JWRN_JPEG_EOF || code == JWRN_MUST_RESYNC ||
           code == JWRN_ARITH_BAD_CODE || code == JWRN_NOT_SEQUENTIAL;
}

static void on_message(j_common_ptr jpeg, int level)
{
    if (level < 0 && is_corruption(jpeg->err->msg_code)) on_error(jpeg);
}

/* ---- the header ---- */

static int orientation_of(const struct jpeg_decompress_struct *jpeg)
{
    static const char exif[6] = "Exif\0";

    for (const struct jpeg_marker_struct *m = jpeg->marker_list; m; m = m->next)
        if (m->data_length > sizeof exif && memcmp(m->data, exif, sizeof exif) == 0)
            return tally_exif_orientation(m->data + sizeof exif,
                                          m->data_length - sizeof exif);
    return 1;
}

/* CMYK is converted to RGB here; the library converts all other color spaces. */
static void choose_output(struct jpeg_decompress_struct *jpeg,
                          const tally_image_format *format)
{
    const size_t most = tally_max(format->shape[1], format->shape[2]);
    const size_t least = tally_min(jpeg->image_height, jpeg->image_width);

    jpeg->out_color_space = jpeg->num_components == 4 ? JCS_CMYK : JCS_RGB;
    if (format->resizing.interpolation != TALLY_TRIANGLE) return; /* as Pillow */
    while (jpeg->scale_denom < 8 && least / (2 * jpeg->scale_denom) >= 2 * most)
        jpeg->scale_denom *= 2;
}

/* Adobe software, the usual source of CMYK files, stores inverted values. */
static void cmyk_to_rgb(uint8_t *row, size_t width, bool adobe)
{
    uint8_t *rgb = row;

    for (const uint8_t *cmyk = row; width--; cmyk += 4, rgb += 3) {
        unsigned black = adobe ? cmyk[3] : 255U - cmyk[3];

        for (size_t c = 0; c < 3; c++)
            rgb[c] = (uint8_t)((adobe ? cmyk[c] : 255U - cmyk[c]) * black / 255);
    }
}

/* ---- the image ---- */

static tally_status decode(reader *r, const uint8_t *bytes, size_t n)
{
    struct jpeg_decompress_struct *jpeg = &r->jpeg;

    jpeg_create_decompress(jpeg);
    jpeg_save_markers(jpeg, JPEG_APP0 + 1, 0xffff);
    jpeg_mem_src(jpeg, bytes, n);
    jpeg_read_header(jpeg, TRUE);
    TALLY_TRY(tally_image_check_size(jpeg->image_height, jpeg->image_width));
    jpeg->scale_num = jpeg->scale_denom = 1;
    choose_output(jpeg, &r->to->format);
    jpeg_calc_output_dimensions(jpeg);
    TALLY_TRY(tally_resample_begin(r->to, jpeg->output_height, jpeg->output_width,
                                   orientation_of(jpeg)));
    jpeg_start_decompress(jpeg);
    JSAMPARRAY row = jpeg->mem->alloc_sarray(
        (j_common_ptr)jpeg, JPOOL_IMAGE,
        jpeg->output_width * (JDIMENSION)jpeg->output_components, 1);

    while (jpeg->output_scanline < jpeg->output_height) {
        jpeg_read_scanlines(jpeg, row, 1);
        if (jpeg->out_color_space == JCS_CMYK)
            cmyk_to_rgb(*row, jpeg->output_width, jpeg->saw_Adobe_marker);
        tally_resample_row(r->to, *row);
    }
    return TALLY_OK;
}

static tally_status try_decode(reader *r, const uint8_t *bytes, size_t n)
{
    if (setjmp(r->jump)) return TALLY_FAIL(FORMAT, "corrupt file: %s", r->why);
    return decode(r, bytes, n);
}

tally_status tally_jpeg_read(const uint8_t *bytes, size_t n, tally_resample *to)
{
    reader r = {.to = to};

    r.jpeg.err = jpeg_std_error(&r.errors);
    r.jpeg.client_data = &r;
    r.errors.error_exit = on_error;
    r.errors.emit_message = on_message;
    tally_status status = try_decode(&r, bytes, n);
    jpeg_destroy_decompress(&r.jpeg);
    return status;
}
