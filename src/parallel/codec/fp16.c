/* fp16.c — half precision: 11 bits of a value, within a narrow range.
 *
 *     v_i -> the binary16 nearest to v_i, ties to even
 *
 * IEEE 754 binary16: 6.1e-5 to 65504 at 11 bits, below that in steps of 2^-24, above it
 * infinity.  Micikevicius et al., Mixed Precision Training, 2017, arXiv:1710.03740,
 * scale a loss into that range; `scale` multiplies before rounding and divides after.
 * 2 bytes a value.  An infinity or NaN stays one and is numbers to the receiver.  Unlike
 * theirs, the scale is fixed and applies only to messages. */

#include "kernels/bits/half.h"
#include "parallel/codec/elementwise.h"

#include <math.h>
#include <stddef.h>

typedef struct codec_fp16 {
    double scale;
} codec_fp16;

static const tally_option options[] = {
    TALLY_OPTION(REAL, codec_fp16, scale, "1", "(0, inf)",
                 "factor applied before conversion; a power of two"),
    TALLY_END,
};

static tally_status open(tally_codec *k)
{
    double scale = ((const codec_fp16 *)k->options)->scale;
    int exponent;

    if (frexp(scale, &exponent) != 0.5 || exponent < -100 || exponent > 100)
        return TALLY_FAIL(
            OPTION,
            "compressor fp16: scale=%g is not a power of two between 2^-100 "
            "and 2^100",
            scale);
    return TALLY_OK;
}

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return count * sizeof(uint16_t);
}

/* No promise for what falls out of the range; within it 2^-11 of the value. */
static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return (double)INFINITY;
}

static tally_status encode_run(const tally_coding *c, size_t at, size_t n)
{
    const float scale = (float)((const codec_fp16 *)c->k->options)->scale;
    const tally_real *v = c->from;
    uint16_t *to = c->to;

    for (size_t i = at; i < at + n; i++)
        to[i] = tally_fp16_from_float((float)v[i] * scale);
    return TALLY_OK;
}

static tally_status decode_run(const tally_coding *c, size_t at, size_t n)
{
    const float back = (float)(1 / ((const codec_fp16 *)c->k->options)->scale);
    const uint16_t *from = c->from;
    tally_real *v = c->to;

    for (size_t i = at; i < at + n; i++)
        v[i] = (tally_real)(tally_fp16_to_float(from[i]) * back);
    return TALLY_OK;
}

const tally_codec_ops tally_codec_fp16 = {
    .about = {.name = "fp16",
              .brief = "half precision, rounded to nearest even",
              .paper = "IEEE 754 binary16; Micikevicius et al. 2017, arXiv:1710.03740",
              .options = options,
              .options_size = sizeof(codec_fp16),
              .brings = "provides low_distortion half_precision"},
    .bytes = "2 n",
    .open = open,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .largest = 65504,
};
