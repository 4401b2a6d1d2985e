/* ternary.c — -s, 0 or s by a coin, five values to a byte.
 *
 *     v' = v clipped to [-c sigma, c sigma],   sigma^2 = mean of v^2 in the block
 *     s  = max |v'|
 *     Q(v_i) = s sign(v_i) with probability |v'_i| / s, else 0
 *
 * Wen, Xu, Yan, Wu, Wang, Chen, Li, TernGrad: Ternary Gradients to Reduce Communication
 * in Distributed Deep Learning, 2017, arXiv:1705.07878, equations 1 to 4 and 15; there
 * a block is a layer and sigma is taken about the mean.  Unbiased when clip=0; clipping
 * biases what it cuts, which is all of the gradient of a rare class or token.  Short blocks limit
 * the variance instead.  NaN becomes 0 and spoils s.
 *
 * Message: a float s for each block, then bytes of five trits, the first lowest:
 * t0 + 3 t1 + 9 t2 + 27 t3 + 81 t4 < 243, trit 0 = nothing, 1 = s, 2 = -s.
 *
 * Without clipping the variance of a block of n is s |v|_1 - |v|^2 <= (sqrt(n) - 1) / 2
 * times |v|^2. */

#include "kernels/vector/dot.h"
#include "kernels/vector/magnitudes.h"
#include "parallel/codec/codec.h"

#include <endian.h>
#include <math.h>
#include <stddef.h>
#include <string.h>

typedef struct codec_ternary {
    double clip;
    uint64_t block;
} codec_ternary;

static const tally_option options[] = {
    TALLY_OPTION(
        REAL, codec_ternary, clip, "0", "[0, inf)",
        "clip values to this many standard deviations; 0: no clipping; the paper has 2.5"),
    TALLY_OPTION(COUNT, codec_ternary, block, "64", "[1, 1e12]",
                 "number of values that share a scale"),
    TALLY_END,
};

enum {
    TRITS = 5,
    CODES = 243,
    WORD = 8
}; /* the trits of a byte are moved as one word */

static size_t block_of(const tally_codec *k)
{
    return (size_t)((const codec_ternary *)k->options)->block;
}

static size_t blocks_of(const tally_codec *k, size_t count)
{
    return (count - 1) / block_of(k) + 1;
}

/* k->inner has a word of trits for each byte. */
static tally_status open(tally_codec *k)
{
    k->biased = ((const codec_ternary *)k->options)->clip > 0;
    TALLY_TRY(tally_codec_allocate(k, (size_t)CODES * WORD));
    for (size_t code = 0; code < CODES; code++)
        for (size_t j = 0, rest = code; j < TRITS; j++, rest /= 3)
            ((unsigned char *)k->inner)[code * WORD + j] = (unsigned char)(rest % 3);
    return TALLY_OK;
}

static size_t bound(const tally_codec *k, size_t count)
{
    return blocks_of(k, count) * sizeof(float) + (count - 1) / TRITS + 1;
}

static double distortion(const tally_codec *k, size_t count)
{
    size_t n = count < block_of(k) ? count : block_of(k);

    if (k->biased && ((const codec_ternary *)k->options)->clip < sqrt((double)n))
        return (double)INFINITY; /* no value exceeds sqrt(n) standard deviations */
    return (sqrt((double)n) - 1) / 2 + 1e-6;
}

static float scale_of(const codec_ternary *o, const tally_real *v, size_t n)
{
    const float max = tally_max_magnitude(v, n);

    if (o->clip == 0) return max;
    const float limit = (float)(o->clip * sqrt(tally_serial_dot(v, v, n) / (double)n));

    return max > limit ? limit : max;
}

/* A value beyond s comes up every time: that is the clipping. */
static void toss(const tally_real *v, const uint32_t *coin, size_t n, double s,
                 unsigned char *trit)
{
    int32_t up[TALLY_CHUNK];

    for (size_t i = 0; i < n; i++)
        up[i] = tally_codec_uniform(coin[i]) * s < fabs((double)v[i]);
    for (size_t i = 0; i < n; i++)
        trit[i] = (unsigned char)(v[i] < 0 ? 2 * up[i] : up[i]);
}

/* n trits into ceil(n / 5) bytes; trits are 0 up to the next multiple of five, and three more
 * are read.  The fifth byte of the product is their sum, into which no lower byte carries. */
static void pack(const unsigned char *trit, size_t n, unsigned char *to)
{
    for (size_t i = 0; i < n; i += TRITS) {
        uint64_t word;

        memcpy(&word, trit + i, sizeof word);
        *to++ = (unsigned char)(le64toh(word) * UINT64_C(0x0103091b51) >> 32);
    }
}

static tally_status write_scale(const tally_coding *c, size_t at, size_t n)
{
    float *scale = c->to;

    scale[at / block_of(c->k)] =
        scale_of(c->k->options, (const tally_real *)c->from + at, n);
    return TALLY_OK;
}

static tally_status encode_chunk(const tally_coding *c, size_t at, size_t n)
{
    const size_t block = block_of(c->k);
    const tally_real *v = c->from;
    float *scale = c->to;
    unsigned char *to = (unsigned char *)(scale + blocks_of(c->k, c->piece.count));
    unsigned char trit[TALLY_CHUNK + WORD];
    uint32_t coin[TALLY_CHUNK] = {0};

    if (!tally_is_all_zero(v + at, n)) tally_codec_coins(c->k, c->piece, at, n, coin);
    for (size_t i = 0, run; i < n; i += run) {
        run = tally_codec_run(at + i, n - i, block);
        toss(v + at + i, coin + i, run, (double)scale[(at + i) / block], trit + i);
    }
    memset(trit + n, 0, WORD);
    pack(trit, n, to + at / TRITS);
    return TALLY_OK;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const tally_coding c = {k, piece, v, bytes};

    *size = bound(k, piece.count);
    TALLY_TRY(tally_codec_each(&c, block_of(k), write_scale));
    return tally_codec_each(&c, TALLY_CHUNK, encode_chunk);
}

/* The bytes have passed check_trits. */
static void unpack(const unsigned char *table, const unsigned char *from, size_t n,
                   unsigned char *trit)
{
    for (size_t i = 0; i < n; i += TRITS)
        memcpy(trit + i, table + (size_t)WORD * *from++, WORD);
}

static void values_of(const unsigned char *trit, size_t n, float s, tally_real *v)
{
    for (size_t i = 0; i < n; i++)
        v[i] = (tally_real)(trit[i] == 0 ? 0 : trit[i] == 1 ? s : -s);
}

/* Bytes are five trits each, and what is left of the last one is clear. */
static tally_status check_trits(const unsigned char *from, size_t count)
{
    size_t bytes = (count - 1) / TRITS + 1;
    unsigned greatest = 0, rest = from[bytes - 1];

    for (size_t j = 0; j < bytes; j++)
        greatest = from[j] > greatest ? from[j] : greatest;
    for (size_t j = 0; greatest > 242 && j < bytes; j++)
        if (from[j] > 242)
            return TALLY_FAIL(FORMAT,
                              "compressor ternary: byte %zu is %u, expected 0 to 242",
                              j, (unsigned)from[j]);
    for (size_t i = (bytes - 1) * TRITS; i < count; i++)
        rest /= 3;
    if (rest)
        return TALLY_FAIL(
            FORMAT, "compressor ternary: trits are set beyond the %zu values", count);
    return TALLY_OK;
}

static const unsigned char *trits_in(const tally_coding *c)
{
    return (const unsigned char *)c->from +
           blocks_of(c->k, c->piece.count) * sizeof(float);
}

static tally_status decode_chunk(const tally_coding *c, size_t at, size_t n)
{
    const size_t block = block_of(c->k);
    const float *scale = c->from;
    tally_real *v = c->to;
    unsigned char trit[TALLY_CHUNK + WORD];

    unpack(c->k->inner, trits_in(c) + at / TRITS, n, trit);
    for (size_t i = 0, run; i < n; i += run) {
        run = tally_codec_run(at + i, n - i, block);
        values_of(trit + i, run, scale[(at + i) / block], v + at + i);
    }
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    const tally_coding c = {k, piece, bytes, v};

    (void)size;
    for (size_t b = 0; b < blocks_of(k, piece.count); b++)
        TALLY_TRY(tally_codec_check_scale(k, b, (double)((const float *)bytes)[b]));
    TALLY_TRY(check_trits(trits_in(&c), piece.count));
    return tally_codec_each(&c, TALLY_CHUNK, decode_chunk);
}

const tally_codec_ops tally_codec_ternary = {
    .about = {.name = "ternary",
              .brief =
                  "TernGrad: stochastic rounding to -s, 0 or s, five values per byte", .paper = "Wen et al. 2017 (TernGrad), arXiv:1705.07878",
              .options = options,
              .options_size = sizeof(codec_ternary)},
    .bytes = "4 ceil(n / block) + ceil(n / 5)",
    .biased = true,
    .open = open,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .close = tally_codec_free,
};
