/* two_bit.c — a fixed step up, down or none: two bits a value.
 *
 *     Q(v_i) = t   where v_i >= t,    -t where v_i <= -t,    0 elsewhere
 *
 * Strom, Scalable Distributed DNN Training Using Commodity GPU Cloud Computing, 2015,
 * with a dense message, as MXNet's gradient compression (threshold 0.5 there).  What is
 * not said stays in the error memory until it reaches t: without error feedback a small
 * value never moves.  NaN says nothing.
 *
 * Message: 2 bits a value, 1 = t, 2 = -t.  Nothing scales with v: t must suit it.  The
 * error of a value is at most the value, so the distortion is 1. */

#include "parallel/codec/elementwise.h"
#include "parallel/codec/pack.h"

typedef struct codec_two_bit {
    double threshold;
} codec_two_bit;

static const tally_option options[] = {
    TALLY_OPTION(REAL, codec_two_bit, threshold, "0.01", "(0, inf)",
                 "the magnitude that a value must reach, which is also what is sent"),
    TALLY_END,
};

enum { UP = 1, DOWN = 2, BITS = 2 };

static size_t bound(const tally_codec *k, size_t count)
{
    (void)k;
    return tally_packed_bytes(count, BITS);
}

static double distortion(const tally_codec *k, size_t count)
{
    (void)k, (void)count;
    return 1;
}

static tally_status encode_run(const tally_coding *c, size_t at, size_t n)
{
    const tally_real t = (tally_real)((const codec_two_bit *)c->k->options)->threshold;
    const tally_real *v = c->from;
    unsigned char *to = c->to;
    uint16_t code[TALLY_LONG_RUN];

    for (size_t i = 0; i < n; i++)
        code[i] = (uint16_t)(UP * (v[at + i] >= t) + DOWN * (v[at + i] <= -t));
    tally_pack_codes(code, n, BITS, to + tally_packed_bytes(at, BITS));
    return TALLY_OK;
}

static tally_status decode_run(const tally_coding *c, size_t at, size_t n)
{
    const tally_real t = (tally_real)((const codec_two_bit *)c->k->options)->threshold;
    const unsigned char *from = c->from;
    tally_real *v = c->to;
    uint16_t code[TALLY_LONG_RUN];

    tally_unpack_codes(from + tally_packed_bytes(at, BITS), n, BITS, code);
    size_t bad = tally_code_beyond(code, n, DOWN);
    if (bad < n)
        return TALLY_FAIL(FORMAT,
                          "compressor two_bit: value %zu has code 3, expected 0 to 2",
                          at + bad);
    for (size_t i = 0; i < n; i++)
        v[at + i] = code[i] == UP ? t : code[i] == DOWN ? -t : 0;
    if (at + n < c->piece.count) return TALLY_OK;
    return tally_codec_check_padding(c->k, from, c->piece.count, BITS);
}

const tally_codec_ops tally_codec_two_bit = {
    .about = {.name = "two_bit",
              .brief = "2-bit quantization to -threshold, 0 or threshold",
              .paper = "Strom 2015; MXNet",
              .options = options,
              .options_size = sizeof(codec_two_bit),
              .brings = "provides high_distortion fixed_magnitude\n"
                        "rule=sgd"},
    .bytes = "ceil(n / 4)",
    .biased = true,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
};
