/* image_writer.h — writes image files as programs and cameras do. */

#ifndef TEST_DATA_IMAGE_WRITER_H
#define TEST_DATA_IMAGE_WRITER_H

#include <stddef.h>
#include <stdint.h>

/* The contents of a PNG.  rows: in the layout of its color type, without padding. */
typedef struct test_png {
    uint32_t width, height;
    int kind, depth; /* PNG_COLOR_TYPE_..., bits */
    const uint8_t *rows;
    const uint8_t (*palette)[4]; /* four RGBA entries */
    int interlaced;
} test_png;

void image_write_png(const char *path, const test_png *png);

/* rgb: 3 bytes a pixel; orientation: 0: the file has no Exif. */
void image_write_jpeg(const char *path, const uint8_t *rgb, uint32_t width,
                      uint32_t height, int orientation);

/* inks: CMYK, 4 bytes per pixel, inverted as Adobe software writes it. */
void image_write_cmyk(const char *path, const uint8_t *inks, uint32_t width,
                      uint32_t height);

/* Truncates a file to n bytes. */
void image_truncate(const char *path, size_t n);

#endif
