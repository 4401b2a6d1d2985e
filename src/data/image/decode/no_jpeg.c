/* no_jpeg.c — replaces jpeg.c when libjpeg was not found. */

#include "data/image/decode/formats.h"

tally_status tally_jpeg_read(const uint8_t *bytes, size_t n, tally_resample *to)
{
    (void)bytes;
    (void)n;
    (void)to;
    return TALLY_FAIL(UNSUPPORTED,
                      "cannot decode JPEG: Tally was built without libjpeg; install "
                      "libjpeg62-turbo-dev and rebuild");
}
