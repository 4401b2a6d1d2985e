/* image_writer.h — picture files as programs and cameras write them. */

#ifndef TEST_DATA_IMAGE_WRITER_H
#define TEST_DATA_IMAGE_WRITER_H

#include <stddef.h>
#include <stdint.h>

/* What a PNG holds.  rows: as the kind has them, without padding. */
typedef struct test_png {
    uint32_t width, height;
    int kind, depth; /* PNG_COLOR_TYPE_..., bits */
    const uint8_t *rows;
    const uint8_t (*palette)[4]; /* red, green, blue, cover; 4 of them */
    int interlaced;
} test_png;

void image_write_png(const char *path, const test_png *png);

/* rgb: 3 bytes a pixel; orientation: 0: the file has no Exif. */
void image_write_jpeg(const char *path, const uint8_t *rgb, uint32_t width,
                      uint32_t height, int orientation);

/* inks: 4 bytes a pixel, of white what is left, as Adobe's programs write them. */
void image_write_cmyk(const char *path, const uint8_t *inks, uint32_t width,
                      uint32_t height);

/* The first n bytes of a file alone are left. */
void image_truncate(const char *path, size_t n);

#endif
