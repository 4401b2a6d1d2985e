/* exif.c — the Exif orientation of an image.
 *
 *     TIFF = ("II" | "MM") 42 offset ...      little-endian or big-endian
 *     at offset: count, then entries of 12 bytes: tag, type, count, value
 *
 * Cameras store the pixels in sensor order and record how they were held in tag 0x0112
 * of the first directory (CIPA DC-008, Exif 2.32, 4.6.4). */

#include "data/image/decode/formats.h"
#include "data/io/file.h"

#include <string.h>

enum { TIFF_HEADER = 8, ENTRY = 12, ORIENTATION = 0x0112, SHORT = 3 };

int tally_exif_orientation(const uint8_t *tiff, size_t n)
{
    if (n < TIFF_HEADER || (memcmp(tiff, "II", 2) != 0 && memcmp(tiff, "MM", 2) != 0))
        return 1;
    bool little_endian = *tiff == 'I';
    size_t at = tally_unsigned_at(tiff + 4, 4, little_endian);
    if (at > n - 2) return 1;
    size_t entries = tally_unsigned_at(tiff + at, 2, little_endian);

    at += 2;
    for (size_t i = 0; i < entries && n - at >= ENTRY; i++, at += ENTRY) {
        const uint8_t *entry = tiff + at;

        if (tally_unsigned_at(entry, 2, little_endian) != ORIENTATION ||
            tally_unsigned_at(entry + 2, 2, little_endian) != SHORT)
            continue;
        uint64_t is = tally_unsigned_at(entry + 8, 2, little_endian);
        return is >= 1 && is <= 8 ? (int)is : 1;
    }
    return 1;
}
