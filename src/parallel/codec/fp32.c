/* fp32.c — single precision: what training computes in, as it is.
 *
 *     v_i -> the float nearest to v_i
 *
 * IEEE 754 binary32.  4 bytes a value.  Exact where tally_real is float; else rounded
 * to nearest, ties to even.  The reference that other codecs are measured against. */

#include "parallel/codec/elementwise.h"

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return count * sizeof(float);
}

/* Rounding to 24 bits moves a value by at most 2^-24 of itself. */
static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return sizeof(tally_real) == sizeof(float) ? 0 : 0x1p-48;
}

static tally_status encode_run(const tally_coding *c, size_t at, size_t n)
{
    const tally_real *v = c->from;
    float *to = c->to;

    for (size_t i = at; i < at + n; i++)
        to[i] = (float)v[i];
    return TALLY_OK;
}

static tally_status decode_run(const tally_coding *c, size_t at, size_t n)
{
    const float *from = c->from;
    tally_real *v = c->to;

    for (size_t i = at; i < at + n; i++)
        v[i] = (tally_real)from[i];
    return TALLY_OK;
}

const tally_codec_ops tally_codec_fp32 = {
    .about = {.name = "fp32",
              .brief = "single precision, uncompressed",
              .paper = "IEEE 754 binary32",
              .brings = "provides uncompressed"},
    .bytes = "4 n",
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
};
