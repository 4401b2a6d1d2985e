/* bf16.c — the upper half of a float: its range, and 8 bits of its precision.
 *
 *     u -> (u + 0x7fff + (u >> 16 & 1)) >> 16,   u: the bits of the float
 *
 * Round to nearest, ties to even; a NaN stays one (its payload is made quiet first, or
 * rounding would carry it into infinity).  2 bytes a value; no loss scaling needed,
 * since the range is that of float.  Kalamkar et al., A Study of BFLOAT16 for Deep
 * Learning Training, 2019, arXiv:1905.12322.  Sums are the caller's, in full precision.
 */

#include "kernels/bits/half.h"
#include "parallel/codec/elementwise.h"

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return count * sizeof(uint16_t);
}

/* The relative error is below 2^-8, and largest at 1 + 2^-8. */
static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return 0x1p-16;
}

static tally_status encode_run(const tally_coding *c, size_t at, size_t n)
{
    const tally_real *v = c->from;
    uint16_t *to = c->to;

    for (size_t i = at; i < at + n; i++)
        to[i] = tally_bf16_from_float((float)v[i]);
    return TALLY_OK;
}

static tally_status decode_run(const tally_coding *c, size_t at, size_t n)
{
    const uint16_t *from = c->from;
    tally_real *v = c->to;

    for (size_t i = at; i < at + n; i++)
        v[i] = (tally_real)tally_bf16_to_float(from[i]);
    return TALLY_OK;
}

const tally_codec_ops tally_codec_bf16 = {
    .about = {.name = "bf16",
              .brief = "bfloat16, rounded to nearest even",
              .paper = "Kalamkar et al. 2019, arXiv:1905.12322",
              .brings = "provides low_distortion half_precision"},
    .bytes = "2 n",
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
};
