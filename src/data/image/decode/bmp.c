/* bmp.c — decodes BMP files with stb_image.
 *
 * stb_image reads zeros past the end of a file, and takes the unused fourth byte of a pixel
 * for transparency, so the header is checked here first.  Run-length encoding and the
 * palettes of OS/2 are refused.
 *
 * Memory: the whole image. */

#include "data/image/decode/formats.h"
#include "data/io/file.h"

#include <stb_image.h>
#include <stdlib.h>

/* Offsets in the file, and the sizes of headers. */
enum { PIXELS_AT = 10, HEADER_SIZE = 14, OS2_BITS = 24, BITS = 28, COMPRESSION = 30 };

enum { OS2_HEADER = 12, FILE_LEAST = 34, BIT_FIELDS = 3 };

static tally_status check_header(const uint8_t *bytes, size_t n, tally_resample *to,
                                 bool *has_alpha)
{
    int width, height, channels;

    if (n < FILE_LEAST)
        return TALLY_FAIL(FORMAT, "corrupt file: unexpected end of file");
    bool os2 = tally_unsigned_at(bytes + HEADER_SIZE, 4, true) == OS2_HEADER;
    uint64_t bits = tally_unsigned_at(bytes + (os2 ? OS2_BITS : BITS), 2, true);
    uint64_t compression = os2 ? 0 : tally_unsigned_at(bytes + COMPRESSION, 4, true);

    if ((compression != 0 && compression != BIT_FIELDS) || (os2 && bits < 24))
        return TALLY_FAIL(FORMAT, "%s BMP; convert it to PNG",
                          os2 ? "an OS/2" : "a compressed");
    if (!bits || !stbi_info_from_memory(bytes, (int)n, &width, &height, &channels) ||
        width < 0)
        return TALLY_FAIL(FORMAT, "corrupt file: invalid BMP header");
    uint64_t rows = (uint64_t)llabs(height),
             row = ((uint64_t)width * bits + 31) / 32 * 4;

    TALLY_TRY(tally_resample_begin(to, rows, (size_t)width, 1));
    if (tally_unsigned_at(bytes + PIXELS_AT, 4, true) + rows * row > n)
        return TALLY_FAIL(FORMAT, "corrupt file: unexpected end of file");
    *has_alpha = compression == BIT_FIELDS;
    return TALLY_OK;
}

tally_status tally_bmp_read(const uint8_t *bytes, size_t n, tally_resample *to)
{
    int width, height, channels;
    bool has_alpha = false;

    TALLY_TRY(check_header(bytes, n, to, &has_alpha));
    const int wanted = has_alpha ? 4 : 3;
    uint8_t *pixels =
        stbi_load_from_memory(bytes, (int)n, &width, &height, &channels, wanted);

    if (!pixels) return TALLY_FAIL(FORMAT, "corrupt file: %s", stbi_failure_reason());
    for (size_t y = 0; y < (size_t)height; y++) {
        uint8_t *row = pixels + y * (size_t)width * (size_t)wanted;

        if (has_alpha) tally_blend_on_white(row, (size_t)width);
        tally_resample_row(to, row);
    }
    stbi_image_free(pixels);
    return TALLY_OK;
}
