/* qsgd.c — s levels of a bucket's norm, chosen by a coin between the two nearest.
 *
 *     l = floor(s |v_i| / |v_b|),   xi = l + 1 with probability s |v_i| / |v_b| - l,
 *                                   else l
 *     Q(v_i) = |v_b| sign(v_i) xi / s
 *     norm=2     |v_b| is the Euclidean norm of the bucket: the paper's
 *     norm=inf   the greatest absolute value: less variance in practice
 *
 * Alistarh, Grubic, Li, Tomioka, Vojnovic, QSGD: Communication-Efficient SGD via
 * Gradient Quantization and Encoding, 2016, arXiv:1610.02132, section 3.1, with codes
 * of equal length instead of Elias's.  Unbiased; variance at most min(n / s^2, sqrt(n)
 * / s) |v|^2 in a bucket of n (Lemma 3.1).  NaN becomes 0 and spoils the norm.
 *
 * Message: a float for each bucket, then codes s + sign xi in [0, 2 s], of ceil(log2
 * (2 s + 1)) bits: 4 bits for 7 levels. */

#include "kernels/bits/qsgd.h"

#include "base/scalar.h"
#include "kernels/vector/magnitudes.h"
#include "parallel/codec/codec.h"
#include "parallel/codec/memory.h"
#include "parallel/codec/pack.h"

#include <float.h>
#ifdef __AVX2__
#    include <immintrin.h>
#endif
#include <math.h>
#include <stddef.h>

typedef struct codec_qsgd {
    uint64_t levels, bucket;
    int norm;
} codec_qsgd;

enum { EUCLIDEAN, GREATEST };

enum { BLOCK = 2048 }; /* codes on the stack */

static const tally_option options[] = {
    TALLY_OPTION(
        COUNT, codec_qsgd, levels, "7", "[1, 32767]",
        "positive quantization levels: 1 needs 2 bits, 7 needs 4, 127 needs 8"),
    TALLY_OPTION(COUNT, codec_qsgd, bucket, "512", "[1, 1e12]",
                 "number of values that share a norm"),
    TALLY_OPTION(CHOICE, codec_qsgd, norm, "2", "2|inf",
                 "the norm of a bucket: Euclidean, or the largest absolute value"),
    TALLY_END,
};

static size_t bucket_of(const tally_codec *k)
{
    return (size_t)((const codec_qsgd *)k->options)->bucket;
}

static size_t buckets_of(const tally_codec *k, size_t count)
{
    return (count - 1) / bucket_of(k) + 1;
}

static unsigned bits_of(const tally_codec *k)
{
    return tally_packed_bits(2 * ((const codec_qsgd *)k->options)->levels + 1);
}

static size_t bound(const tally_codec *k, size_t count)
{
    return buckets_of(k, count) * sizeof(float) + tally_packed_bytes(count, bits_of(k));
}

/* With the greatest value for a norm each value's variance is at most a quarter of the
 * square of a level: n / (4 s^2) |v|^2, but never more than a coin on the greatest. */
static double distortion(const tally_codec *k, size_t count)
{
    const codec_qsgd *o = k->options;
    double n = (double)(count < bucket_of(k) ? count : bucket_of(k));
    double s = (double)o->levels;

    return (n > 1 ? fmin(n / (s * s), sqrt(n) / s) : 0) + 1e-6;
}

static void codes_of(const tally_real *v, const uint32_t *coin, size_t n, double norm,
                     double s, uint16_t *code)
{
    for (size_t i = 0; i < n; i++)
        code[i] = tally_qsgd_code(v[i], coin[i], norm, s);
}

/* The level is also ceil(place - coin), which floats give to within `error`.  Returns whether
 * that decided every code as codes_of would. */
static bool estimate_codes(const tally_real *v, const uint32_t *coin, size_t n,
                           float norm, float s, uint16_t *code)
{
    const float scale = s / norm, error = (s + 1) * 0x1p-21F;
    int undecided = 0;

    if (s > 255 || !(norm > 1e-30F && norm < 1e30F)) return false;
    for (size_t i = 0; i < n; i++) {
        const float x =
            fabsf((float)v[i]) * scale + (float)(int32_t)(~coin[i] >> 8) * 0x1p-24F;
        const int level = (int)(x - error);

        undecided |= level ^ (int)(x + error);
        code[i] = (uint16_t)((int)s + (v[i] < 0 ? -level : level));
    }
    return !undecided;
}

/* A norm that is not finite, or too small to invert, gives zeros. */
static void nearest_codes(const tally_real *v, size_t n, float norm, float s,
                          uint16_t *code)
{
    if (norm >= s * FLT_MIN && norm <= FLT_MAX) {
        const float scale = s / norm, offset = s + 0.5f;

        for (size_t i = 0; i < n; i++)
            code[i] = (uint16_t)(int)((float)v[i] * scale + offset);
    } else {
        for (size_t i = 0; i < n; i++)
            code[i] = (uint16_t)s;
    }
}

static tally_status write_norm(const tally_coding *c, size_t at, size_t n)
{
    const codec_qsgd *o = c->k->options;
    const tally_real *v = (const tally_real *)c->from + at;
    float *norm = c->to;

    norm[at / o->bucket] = o->norm == GREATEST
                               ? tally_max_magnitude(v, n)
                               : tally_mean_magnitude(v, n, TALLY_BOTH_SIDES, true, 1);
    return TALLY_OK;
}

static tally_status encode_block(const tally_coding *c, size_t at, size_t n)
{
    const codec_qsgd *o = c->k->options;
    const unsigned bits = bits_of(c->k);
    const size_t bucket = bucket_of(c->k);
    const tally_real *v = (const tally_real *)c->from + at;
    float *norms = c->to;
    unsigned char *to = (unsigned char *)(norms + buckets_of(c->k, c->piece.count));
    uint32_t coin[TALLY_CHUNK];
    uint16_t code[BLOCK];

    for (size_t i = 0, run; i < n; i += run) {
        const float norm = norms[(at + i) / bucket];

        run = tally_codec_run(at + i, n - i, bucket);
        if (tally_codec_rounds_to_nearest(c->k) || !(norm > 0)) {
            nearest_codes(v + i, run, norm, (float)o->levels, code + i);
            continue;
        }
        run = tally_min(run, TALLY_CHUNK);
        tally_codec_coins(c->k, c->piece, at + i, run, coin);
        if (!estimate_codes(v + i, coin, run, norm, (float)o->levels, code + i))
            codes_of(v + i, coin, run, (double)norm, (double)o->levels, code + i);
    }
    tally_pack_codes(code, n, bits, to + tally_packed_bytes(at, bits));
    return TALLY_OK;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const tally_coding c = {k, piece, v, bytes};

    *size = bound(k, piece.count);
    TALLY_TRY(tally_codec_each(&c, bucket_of(k), write_norm));
    return tally_codec_each(&c, BLOCK, encode_block);
}

/* With up to 16 codes, the values of a bucket come from a table in two registers. */
static void values_of(const uint16_t *code, size_t n, double norm, double s,
                      tally_real *v)
{
    size_t i = 0;

#if defined(__AVX2__) && !defined(TALLY_DOUBLE)
    if (s < 8 && n > 16) {
        float table[16];

        for (int k = 0; k < 16; k++)
            table[k] = tally_qsgd_value(k, norm, s);
        const __m256 low = _mm256_loadu_ps(table), high = _mm256_loadu_ps(table + 8);

        for (; i + 8 <= n; i += 8) {
            const __m256i k =
                _mm256_cvtepu16_epi32(_mm_loadu_si128((const void *)(code + i)));
            const __m256 is_high = _mm256_castsi256_ps(_mm256_slli_epi32(k, 28));

            _mm256_storeu_ps(v + i, _mm256_blendv_ps(_mm256_permutevar8x32_ps(low, k),
                                                     _mm256_permutevar8x32_ps(high, k),
                                                     is_high));
        }
    }
#endif
    for (; i < n; i++)
        v[i] = tally_qsgd_value(code[i], norm, s);
}

static const unsigned char *codes_in(const tally_coding *c)
{
    return (const unsigned char *)c->from +
           buckets_of(c->k, c->piece.count) * sizeof(float);
}

static tally_status decode_block(const tally_coding *c, size_t at, size_t n)
{
    const codec_qsgd *o = c->k->options;
    const unsigned bits = bits_of(c->k), most = 2 * (unsigned)o->levels;
    const size_t bucket = bucket_of(c->k);
    const float *norm = c->from;
    tally_real *v = c->to;
    uint16_t code[BLOCK];

    tally_unpack_codes(codes_in(c) + tally_packed_bytes(at, bits), n, bits, code);
    size_t bad = tally_code_beyond(code, n, most);
    if (bad < n)
        return TALLY_FAIL(FORMAT,
                          "compressor qsgd: value %zu has code %u, expected 0 to %u",
                          at + bad, code[bad], most);
    for (size_t i = 0, run; i < n; i += run) {
        run = tally_codec_run(at + i, n - i, bucket);
        values_of(code + i, run, (double)norm[(at + i) / bucket], (double)o->levels,
                  v + at + i);
    }
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    const tally_coding c = {k, piece, bytes, v};

    (void)size;
    for (size_t b = 0; b < buckets_of(k, piece.count); b++)
        TALLY_TRY(tally_codec_check_scale(k, b, (double)((const float *)bytes)[b]));
    TALLY_TRY(tally_codec_each(&c, BLOCK, decode_block));
    return tally_codec_check_padding(k, codes_in(&c), piece.count, bits_of(k));
}

const tally_codec_ops tally_codec_qsgd = {
    .about = {.name = "qsgd",
              .brief = "QSGD: stochastic quantization relative to each bucket's norm",
              .paper = "Alistarh et al. 2016, arXiv:1610.02132",
              .options = options,
              .options_size = sizeof(codec_qsgd),
              .brings = "if norm=inf !levels=1|2|3|4|5|6 provides low_distortion"},
    .bytes = "4 ceil(n / bucket) + ceil(n ceil(log2(2 levels + 1)) / 8)",
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
};
