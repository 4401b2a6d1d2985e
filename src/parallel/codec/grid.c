/* grid.c — the nearest of m levels, k bits each.
 *
 *     level_c = low + c step,   c = 0 .. m-1,   step = (high - low) / (m - 1)
 *     c(x)    = clamp(floor((x - low) / step + 1/2), 0, m - 1)
 *
 * Without low, high, set and power, each block of 256 values has its own range: high = -low is its largest
 * magnitude, and an even m loses one level so that zero is a level.  Two levels are the mean magnitude.  The
 * message then begins with a float for each block, which a NaN spoils.  The rest describes fixed levels.
 *
 * The set Delta of pdADMM-G-Q (Wang et al., 2021): {-1, 0, ..., 20} is
 * grid:levels=22,low=-1,high=20 and takes 5 bits.  With power=true the step is raised
 * to a power of two and low lowered to a multiple of it: every level is then a float
 * exactly, and so is every sum of few.  A set that is not even is listed:
 * grid:set=-1x0x0.5x4.  Half-way goes up; what lies outside becomes the nearest end,
 * NaN the lowest level.
 *
 * Message: ceil(log2 m) bits a value.  A level comes back as the same tally_real: what
 * lies on the grid travels exactly.  Within [low, high] the error is at most step / 2;
 * there is no bound relative to a value, so no contraction. */

#include "kernels/vector/elementary.h"
#include "kernels/vector/magnitudes.h"
#include "parallel/codec/codec.h"
#include "parallel/codec/pack.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct codec_grid {
    uint64_t bits, levels;
    double low, high;
    bool power;
    char *set;
} codec_grid;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, codec_grid, bits, "8", "[1, 16]",
                 "bits per value, for 2^bits levels"),
    TALLY_OPTION(COUNT, codec_grid, levels, "0", "[0, 65536]",
                 "number of levels, instead of bits; 0: use bits"),
    TALLY_OPTION(
        REAL, codec_grid, low, NULL, "(-inf, inf)",
        "the lowest level; default: measured in each block, or -1 beside high or power"),
    TALLY_OPTION(
        REAL, codec_grid, high, NULL, "(-inf, inf)",
        "the highest level; default: measured in each block, or 1 beside low or power"),
    TALLY_OPTION(FLAG, codec_grid, power, "false", NULL,
                 "round the spacing of the levels up to a power of two"),
    TALLY_OPTION(TEXT, codec_grid, set, NULL, NULL,
                 "explicit levels in ascending order, such as -1x0x0.5x4"),
    TALLY_END,
};

/* The grid as it is used. */
typedef struct levels {
    size_t count;
    unsigned bits;
    double low, step;
    double *listed; /* follows this struct; NULL: even */
    bool is_measured;
} levels;

enum { BLOCK = 256 };

_Static_assert(BLOCK % 8 == 0, "the codes of a block fill whole bytes");

/* ---- which levels ---- */

/* The number at *at, up to the next x or the end, which *at becomes.  Cut out first: to
 * strtod 0x4 is one number. */
static bool read_level(const char **at, double *level)
{
    char word[64], *end;
    size_t length = strcspn(*at, "x");

    if (length == 0 || length >= sizeof word) return false;
    memcpy(word, *at, length);
    word[length] = '\0';
    *at += length;
    *level = strtod(word, &end);
    return *end == '\0' && isfinite(*level);
}

static tally_status list_levels(levels *l, const char *set)
{
    const char *at = set;
    double level;

    l->listed = (double *)(l + 1);
    for (;; at++) {
        if (!read_level(&at, &level))
            return TALLY_FAIL(OPTION,
                              "compressor grid: set=%s is not a list of numbers "
                              "separated by x",
                              set);
        if (l->count && !(level > l->listed[l->count - 1]))
            return TALLY_FAIL(OPTION,
                              "compressor grid: set=%s is not in ascending order", set);
        l->listed[l->count++] = level;
        if (!*at) return TALLY_OK;
    }
}

/* The least power of two whose m levels, from a multiple of it on, reach from low to
 * high. */
static void raise_to_power(levels *l, double low, double high)
{
    double step = exp2(ceil(tally_math_log2(l->step)));

    while (step * (floor(low / step) + (double)(l->count - 1)) < high)
        step *= 2;
    l->step = step;
    l->low = step * floor(low / step);
}

static tally_status open(tally_codec *k)
{
    const codec_grid *o = k->options;
    const double low = isnan(o->low) ? -1 : o->low, high = isnan(o->high) ? 1 : o->high;
    const size_t listed = o->set ? strlen(o->set) : 0;

    TALLY_TRY(tally_codec_allocate(k, sizeof(levels) + listed * sizeof(double)));
    levels *l = k->inner;

    if (o->set) {
        TALLY_TRY(list_levels(l, o->set));
    } else {
        l->count = o->levels ? (size_t)o->levels : (size_t)1 << o->bits;
        if (!(low < high))
            return TALLY_FAIL(OPTION, "compressor grid: low=%g is not below high=%g",
                              low, high);
    }
    if (l->count < 2 || l->count > 65536)
        return TALLY_FAIL(OPTION, "compressor grid: %zu levels, expected 2 to 65536",
                          l->count);
    l->bits = tally_packed_bits(l->count);
    l->low = low;
    l->step = (high - low) / (double)(l->count - 1);
    if (!o->set && !(isfinite(l->step) && l->low + l->step > l->low))
        return TALLY_FAIL(OPTION,
                          "compressor grid: %zu levels do not fit between %g and %g",
                          l->count, low, high);
    if (o->power) raise_to_power(l, low, high);
    l->is_measured = isnan(o->low) && isnan(o->high) && !o->set && !o->power;
    if (l->is_measured && l->count > 2) l->count -= 1 - l->count % 2;
    return TALLY_OK;
}

static size_t count_ranges(const levels *l, size_t count)
{
    return l->is_measured ? (count - 1) / BLOCK + 1 : 0;
}

static size_t bound(const tally_codec *k, size_t count)
{
    const levels *l = k->inner;

    return count_ranges(l, count) * sizeof(float) + tally_packed_bytes(count, l->bits);
}

/* With a level at zero, an error is at most the value and at most half a step. */
static double distortion(const tally_codec *k, size_t count)
{
    const levels *l = k->inner;
    const double n = fmin((double)count, BLOCK), steps = (double)(l->count - 1);

    if (!l->is_measured) return (double)INFINITY;
    return fmin(1 - 1 / n, n / (steps * steps)) + 1e-6;
}

static float measure_range(const levels *l, const tally_real *v, size_t n)
{
    return l->count == 2 ? tally_mean_magnitude(v, n, TALLY_BOTH_SIDES, false, n)
                         : tally_max_magnitude(v, n);
}

/* The levels of the block that begins with value `at`. */
static levels levels_of(const tally_codec *k, const float *ranges, size_t at)
{
    levels l = *(const levels *)k->inner;
    const double half = (double)(l.count - 1) / 2;

    if (!l.is_measured) return l;
    l.step = (double)ranges[at / BLOCK] / half;
    l.low = -half * l.step;
    return l;
}

/* ---- values and codes ---- */

/* How many midpoints of neighbours lie at or below x. */
static size_t code_listed(const levels *l, double x)
{
    size_t low = 0, high = l->count - 1;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (x >= l->listed[middle] + (l->listed[middle + 1] - l->listed[middle]) / 2)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* What is clamped first is rounded down by (int), since it is not negative; NaN becomes
 * 0. */
static void codes_even(const levels *l, const tally_real *v, size_t n, uint16_t *code)
{
    const double low = l->low, step = l->step, last = (double)(l->count - 1);

    for (size_t i = 0; i < n; i++) {
        double c = ((double)v[i] - low) / step + 0.5;

        c = c > 0 ? c : 0;
        c = c < last ? c : last;
        code[i] = (uint16_t)(int)c;
    }
}

static void codes_of(const levels *l, const tally_real *v, size_t n, uint16_t *code)
{
    if (l->listed)
        for (size_t i = 0; i < n; i++)
            code[i] = (uint16_t)code_listed(l, (double)v[i]);
    else
        codes_even(l, v, n, code);
}

static void values_of(const levels *l, const uint16_t *code, size_t n, tally_real *v)
{
    const double low = l->low, step = l->step;

    if (l->listed)
        for (size_t i = 0; i < n; i++)
            v[i] = (tally_real)l->listed[code[i]];
    else
        for (size_t i = 0; i < n; i++)
            v[i] = (tally_real)(low + (double)code[i] * step);
}

static tally_status encode_chunk(const tally_coding *c, size_t at, size_t n)
{
    const levels *all = c->k->inner;
    const tally_real *v = c->from;
    float *ranges = c->to;
    unsigned char *to = (unsigned char *)(ranges + count_ranges(all, c->piece.count));
    uint16_t code[BLOCK];

    if (all->is_measured) ranges[at / BLOCK] = measure_range(all, v + at, n);
    const levels l = levels_of(c->k, ranges, at);

    codes_of(&l, v + at, n, code);
    tally_pack_codes(code, n, l.bits, to + tally_packed_bytes(at, l.bits));
    return TALLY_OK;
}

static tally_status encode(tally_codec *k, tally_piece piece, const tally_real *v,
                           void *bytes, size_t *size)
{
    const tally_coding c = {k, piece, v, bytes};

    *size = bound(k, piece.count);
    return tally_codec_each(&c, BLOCK, encode_chunk);
}

static tally_status decode_chunk(const tally_coding *c, size_t at, size_t n)
{
    const float *ranges = c->from;
    const levels own = levels_of(c->k, ranges, at), *l = &own;
    const unsigned char *from =
        (const unsigned char *)(ranges + count_ranges(l, c->piece.count));
    tally_real *v = c->to;
    uint16_t code[BLOCK];

    tally_unpack_codes(from + tally_packed_bytes(at, l->bits), n, l->bits, code);
    size_t bad = tally_code_beyond(code, n, (unsigned)l->count - 1);
    if (bad < n)
        return TALLY_FAIL(FORMAT,
                          "compressor grid: value %zu has code %u, but there are %zu "
                          "levels",
                          at + bad, code[bad], l->count);
    values_of(l, code, n, v + at);
    return TALLY_OK;
}

static tally_status decode(tally_codec *k, tally_piece piece, const void *bytes,
                           size_t size, tally_real *v)
{
    const tally_coding c = {k, piece, bytes, v};
    const levels *l = k->inner;
    const size_t blocks = count_ranges(l, piece.count);
    const float *ranges = bytes;

    (void)size;
    for (size_t b = 0; b < blocks; b++)
        TALLY_TRY(tally_codec_check_scale(k, b, (double)ranges[b]));
    TALLY_TRY(tally_codec_each(&c, BLOCK, decode_chunk));
    return tally_codec_check_padding(k, (const void *)(ranges + blocks), piece.count,
                                     l->bits);
}

const tally_codec_ops tally_codec_grid = {
    .about = {.name = "grid",
              .brief = "quantization to the nearest level, 1 to 16 bits per value",
              .paper = "Wang et al. 2021 (pdADMM-G-Q), arXiv:2105.09837",
              .options = options,
              .options_size = sizeof(codec_grid)},
    .bytes = "ceil(n ceil(log2 levels) / 8), and 4 ceil(n / 256) for a measured range",
    .biased = true,
    .open = open,
    .bound = bound,
    .distortion = distortion,
    .encode = encode,
    .decode = decode,
    .close = tally_codec_free,
};
