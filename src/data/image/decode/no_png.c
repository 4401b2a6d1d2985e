/* no_png.c — replaces png.c when libpng was not found. */

#include "data/image/decode/formats.h"

tally_status tally_png_read(const uint8_t *bytes, size_t n, tally_resample *to)
{
    (void)bytes;
    (void)n;
    (void)to;
    return TALLY_FAIL(UNSUPPORTED,
                      "cannot decode PNG: Tally was built without libpng; install "
                      "libpng-dev and rebuild");
}
