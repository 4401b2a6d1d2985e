/* summary.c — what a compressor does to a long vector. */

#include "parallel/codec/summary.h"

#include "tally/codec.h"

#include "base/declaration.h"
#include "base/status.h"

#include <math.h>

enum { VALUES = 1 << 16 };

/* The bounds of the built-in compressors include 1e-6 for rounding. */
static const double max_rounding_error = 2e-6;

codec_summary codec_summarize(const char *spec)
{
    codec_summary s = {(double)INFINITY, sizeof(float), .is_biased = true};
    tally_codec k = {0};
    tally_error earlier;

    tally_error_save(&earlier);
    if (!tally_codec_open(&k, spec, 1, 0, 0) &&
        !tally_provides(&k.ops->about, NULL, "per_tensor_messages")) {
        s.distortion = k.ops->distortion(&k, VALUES);
        s.bytes = tally_codec_bound(&k, VALUES) / VALUES;
        s.is_sparse = tally_codec_bound(&k, VALUES) < VALUES / 8;
        s.is_lossless = s.distortion <= max_rounding_error;
        s.is_biased = k.biased;
    }
    tally_codec_close(&k);
    tally_error_restore(&earlier);
    return s;
}
