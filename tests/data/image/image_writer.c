/* image_writer.c — writes image files as programs and cameras do. */

#include "data/image/image_writer.h"

#include <criterion/criterion.h>

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
/* clang-format off */
#include <jpeglib.h>
#include <png.h>

/* clang-format on */

static void set_palette(png_structp png, png_infop info, const uint8_t (*palette)[4])
{
    png_color colour[4];
    png_byte cover[4];

    for (int i = 0; i < 4; i++) {
        colour[i] = (png_color){palette[i][0], palette[i][1], palette[i][2]};
        cover[i] = palette[i][3];
    }
    png_set_PLTE(png, info, colour, 4);
    png_set_tRNS(png, info, cover, 4, NULL);
}

void image_write_png(const char *path, const test_png *is)
{
    FILE *file = fopen(path, "wb");
    png_structp png = png_create_write_struct(PNG_LIBPNG_VER_STRING, NULL, NULL, NULL);
    png_infop info = png_create_info_struct(png);

    cr_assert(file && png && info);
    png_init_io(png, file);
    png_set_IHDR(png, info, is->width, is->height, is->depth, is->kind,
                 is->interlaced ? PNG_INTERLACE_ADAM7 : PNG_INTERLACE_NONE,
                 PNG_COMPRESSION_TYPE_DEFAULT, PNG_FILTER_TYPE_DEFAULT);
    if (is->palette) set_palette(png, info, is->palette);
    png_write_info(png, info);
    size_t stride = png_get_rowbytes(png, info);
    png_bytep *rows = malloc(is->height * sizeof *rows);
    for (size_t y = 0; y < is->height; y++)
        rows[y] = (png_bytep)is->rows + y * stride;
    png_write_image(png, rows);
    png_write_end(png, info);
    png_destroy_write_struct(&png, &info);
    free(rows);
    fclose(file);
}

static void write_jpeg(const char *path, const uint8_t *pixels, uint32_t width,
                       uint32_t height, int channels, int orientation)
{
    const uint8_t exif[] = {'E', 'x', 'i', 'f',         0, 0,    'M',  'M', 0, 42, 0,
                            0,   0,   8,   0,           1, 0x01, 0x12, 0,   3, 0,  0,
                            0,   1,   0,   orientation, 0, 0,    0,    0,   0, 0};
    FILE *file = fopen(path, "wb");
    struct jpeg_compress_struct jpeg;
    struct jpeg_error_mgr errors;

    cr_assert(file != NULL);
    jpeg.err = jpeg_std_error(&errors);
    jpeg_create_compress(&jpeg);
    jpeg_stdio_dest(&jpeg, file);
    jpeg.image_width = width;
    jpeg.image_height = height;
    jpeg.input_components = channels;
    jpeg.in_color_space = channels == 4 ? JCS_CMYK : JCS_RGB;
    jpeg_set_defaults(&jpeg);
    jpeg_set_quality(&jpeg, 98, TRUE);
    jpeg_start_compress(&jpeg, TRUE);
    if (orientation) jpeg_write_marker(&jpeg, JPEG_APP0 + 1, exif, sizeof exif);
    while (jpeg.next_scanline < height) {
        JSAMPROW row = (JSAMPROW)pixels + (size_t)jpeg.next_scanline * channels * width;

        jpeg_write_scanlines(&jpeg, &row, 1);
    }
    jpeg_finish_compress(&jpeg);
    jpeg_destroy_compress(&jpeg);
    fclose(file);
}

void image_write_jpeg(const char *path, const uint8_t *rgb, uint32_t width,
                      uint32_t height, int orientation)
{
    write_jpeg(path, rgb, width, height, 3, orientation);
}

void image_write_cmyk(const char *path, const uint8_t *inks, uint32_t width,
                      uint32_t height)
{
    write_jpeg(path, inks, width, height, 4, 0);
}

void image_truncate(const char *path, size_t n)
{
    cr_assert(truncate(path, (off_t)n) == 0);
}
