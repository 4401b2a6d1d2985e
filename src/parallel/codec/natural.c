/* natural.c — the power of two below or above, by a coin: sign and exponent alone.
 *
 *     |v_i| = 2^e (1 + f)  ->  2^(e+1) with probability f, else 2^e
 *
 * Horvath, Ho, Horvath, Sahu, Canini, Richtarik, Natural Compression for Distributed
 * Deep Learning, 2019, arXiv:1905.10988, definition 1.  Unbiased, variance at most 1/8
 * of |v|^2.  Below 2^-126 the neighbours are 0 and 2^-126.  The greatest power is
 * 2^127: what would round beyond it does not.
 *
 * Message: 9 bits a value, the 8 of the float's exponent and above them the sign.  An
 * exponent of 255, what infinity and NaN become, is refused on arrival. */

#include "base/scalar.h"
#include "kernels/bits/half.h"
#include "kernels/vector/magnitudes.h"
#include "parallel/codec/elementwise.h"
#include "parallel/codec/pack.h"

enum { BITS = 9, ENDLESS = 255, GREATEST = 254 };

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return tally_packed_bytes(count, BITS);
}

static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return 0.125 + 1e-6;
}

/* The fraction has 23 bits: so many of the coin decide. */
static void codes_of(const tally_real *v, const uint32_t *coin, size_t n,
                     uint16_t *code)
{
    for (size_t i = 0; i < n; i++) {
        uint32_t u = tally_float_bits((float)v[i]);
        uint32_t sign = u >> 31, exponent = u >> 23 & 0xff, fraction = u & 0x7fffff;

        exponent += (exponent < GREATEST) & (coin[i] >> 9 < fraction);
        code[i] = (uint16_t)(sign << 8 | exponent);
    }
}

static tally_status encode_run(const tally_coding *c, size_t at, size_t n)
{
    const tally_real *v = c->from;
    unsigned char *to = c->to;
    uint32_t coin[TALLY_CHUNK] = {0};
    uint16_t code[TALLY_LONG_RUN];

    for (size_t i = 0; i < n; i += TALLY_CHUNK) {
        const size_t count = tally_min(n - i, TALLY_CHUNK);

        if (!tally_is_all_zero(v + at + i, count))
            tally_codec_coins(c->k, c->piece, at + i, count, coin);
        codes_of(v + at + i, coin, count, code + i);
    }
    tally_pack_codes(code, n, BITS, to + tally_packed_bytes(at, BITS));
    return TALLY_OK;
}

static void values_of(const uint16_t *code, size_t n, tally_real *v)
{
    for (size_t i = 0; i < n; i++) {
        uint32_t u = (code[i] & UINT32_C(0xff)) << 23 | (uint32_t)code[i] >> 8 << 31;

        v[i] = (tally_real)tally_bits_float(u);
    }
}

/* Where the first of n exponents that no number has stands; n: nowhere. */
static size_t find_endless(const uint16_t *code, size_t n)
{
    unsigned some = 0;
    size_t i = 0;

    for (size_t j = 0; j < n; j++)
        some |= (code[j] & 0xff) == ENDLESS;
    while (some && (code[i] & 0xff) != ENDLESS)
        i++;
    return some ? i : n;
}

static tally_status decode_run(const tally_coding *c, size_t at, size_t n)
{
    const unsigned char *from = c->from;
    tally_real *v = c->to;
    uint16_t code[TALLY_LONG_RUN];

    tally_unpack_codes(from + tally_packed_bytes(at, BITS), n, BITS, code);
    size_t bad = find_endless(code, n);
    if (bad < n)
        return TALLY_FAIL(FORMAT, "compressor natural: value %zu is not finite",
                          at + bad);
    values_of(code, n, v + at);
    if (at + n < c->piece.count) return TALLY_OK;
    return tally_codec_check_padding(c->k, from, c->piece.count, BITS);
}

const tally_codec_ops tally_codec_natural = {
    .about = {.name = "natural",
              .brief = "natural compression: random rounding to a power of two, 9 bits",
              .paper = "Horvath et al. 2019, arXiv:1905.10988"},
    .bytes = "ceil(9 n / 8)",
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
};
