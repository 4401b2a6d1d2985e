/* pack.c — converts, quantizes and packs blocks of operands; panels.h has the layout.
 *
 * A line x of up to 768 values is quantized by its Euclidean norm:
 *
 *     s = sqrt(sum of x[k]^2 + 2^-116) / 32700,   q[k] = round(x[k] / s)
 *
 * Rounding adds at most sqrt(768) / 2 to the norm of q, which so stays below 2^15.  No
 * q[k] overflows 16 bits, and by the Cauchy-Schwarz inequality no partial sum of a dot
 * product of two lines overflows 32.  The constant exceeds all that the squares can lose
 * by underflow.  If their sum is not finite s is NaN, and so is every result that reads
 * the line.
 *
 * Sums have a fixed order and nothing is fused, so the bits are the same on every
 * instruction set.  A word holds q[k] and q[k + 8], which needs no shuffle. */

#include "kernels/gemm/packed/octet.h"
#include "kernels/gemm/packed/panels.h"
#include "kernels/quantized/quantized.h"
#include "kernels/vector/transpose.h"

enum { DEEPEST = 2 * TALLY_WORDS, PREFETCH_ROWS = 12 };

static size_t padded_depth(const tally_lines *l)
{
    return tally_lines_words(l) * (l->int16 ? 2 : 1);
}

/* ---- quantization ---- */

INLINE float scale_of(float squares)
{
    float norm = sqrtf(squares + 0x1p-116f);

    return (norm + 0 * norm) * (1.0f / 32700); /* 0 times infinity is NaN */
}

/* Adding 1.5 * 2^23 rounds to an integer, and leaves it in the low bits. */
INLINE octet quantize_pairs(octet low, octet high, octet inverse)
{
    octet_bits u = (octet_bits)(low * inverse + 0x1.8p23f);
    octet_bits v = (octet_bits)(high * inverse + 0x1.8p23f);

#ifdef __AVX2__
    return (octet)_mm256_blend_epi16((__m256i)u, (__m256i)(v << 16), 0xaa);
#else
    return (octet)((u & 0xffff) | v << 16);
#endif
}

/* The scales of four lines, whose sums are independent and so overlap. */
INLINE void find_scales(tally_stored_type type, const char *const x[4], size_t depth,
                        float scale[4])
{
    const size_t size = tally_stored_size(type);
    octet low[4] = {{0}}, high[4] = {{0}};

    for (size_t k = 0; k < depth; k += TALLY_GROUP) {
        UNROLLED
        for (size_t i = 0; i < 4; i++) {
            const octet u = load_octet(type, x[i] + k * size),
                        v = load_octet(type, x[i] + (k + OCTET) * size);

            low[i] += u * u;
            high[i] += v * v;
        }
    }
    UNROLLED
    for (size_t i = 0; i < 4; i++)
        scale[i] = scale_of(sum_octet(low[i] + high[i]));
}

/* Eight lines at any alignment become rows; depth: a multiple of TALLY_GROUP. */
INLINE void quantize_rows(tally_stored_type type, const char *const x[OCTET],
                          size_t depth, float *to)
{
    const size_t size = tally_stored_size(type);
    float scale[OCTET];

    for (size_t i = 0; i < OCTET; i += 4)
        find_scales(type, x + i, depth, scale + i);
    const octet inverse = 1 / load_floats(scale);

    for (size_t i = 0; i < OCTET; i += 2, to += 2 * (size_t)TALLY_ROW) {
        const char *const line[] = {x[i], x[i + 1]};
        const octet by[] = {inverse[i] - (octet){0}, inverse[i + 1] - (octet){0}};

        to[TALLY_WORDS] = scale[i];
        to[TALLY_ROW + TALLY_WORDS] = scale[i + 1];
        for (size_t k = 0; k < depth / 2; k += OCTET) {
            UNROLLED
            for (size_t r = 0; r < 2; r++) {
                const char *at = line[r] + 2 * k * size;

                store_octet(quantize_pairs(load_octet(type, at),
                                           load_octet(type, at + OCTET * size), by[r]),
                            to + r * TALLY_ROW + k);
            }
        }
    }
}

/* A panel of floats becomes one of integers, which may begin at the same address or
 * before. */
static void quantize_panel(const float *from, size_t depth, float *to)
{
    const float *x = from + TALLY_PANEL;
    octet sum[4] = {{0}}, inverse[2]; /* two halves each of even and odd k */

    for (size_t k = 0; k < depth; k += 2)
        for (size_t h = 0; h < 4; h++) {
            octet v = load_floats(x + k * TALLY_PANEL + h * OCTET);

            sum[h] += v * v;
        }
    store_octet(sum[0] + sum[2], to);
    store_octet(sum[1] + sum[3], to + OCTET);
    for (size_t j = 0; j < TALLY_PANEL; j++)
        to[j] = scale_of(to[j]);
    for (size_t h = 0; h < 2; h++)
        inverse[h] = 1 / load_floats(to + h * OCTET);
    to += TALLY_PANEL;
    for (size_t k = 0; k < depth; k += TALLY_GROUP, x += TALLY_GROUP * TALLY_PANEL)
        for (size_t i = 0; i < OCTET; i++, to += TALLY_PANEL)
            for (size_t h = 0; h < 2; h++) {
                const float *at = x + i * TALLY_PANEL + h * OCTET;

                store_octet(quantize_pairs(load_floats(at),
                                           load_floats(at + OCTET * TALLY_PANEL),
                                           inverse[h]),
                            to + h * OCTET);
            }
}

/* ---- conversion to float ---- */

/* to <- `runs` runs of n values each, padded with zeros to `padded`, a multiple of
 * TALLY_GROUP.  Runs are `stride` values apart; in `to` they are `run` apart, and their
 * groups `group`. */
typedef struct conversion {
    size_t runs, n, padded, stride, run, group;
} conversion;

INLINE void convert_from(tally_stored_type type, const char *from, conversion c,
                         float *to)
{
    size_t size = tally_stored_size(type), ahead = c.run < c.group ? PREFETCH_ROWS : 1;

    for (size_t i = 0; i < c.runs; i++) {
        const char *x = from + i * c.stride * size;
        const char *next = i + ahead < c.runs ? x + ahead * c.stride * size : x;
        float *y = to + i * c.run;
        size_t k = 0;

        for (; k + TALLY_GROUP <= c.n; k += TALLY_GROUP, y += c.group) {
            __builtin_prefetch(next + k * size);
            store_octet(load_octet(type, x + k * size), y);
            store_octet(load_octet(type, x + (k + OCTET) * size), y + OCTET);
        }
        __builtin_prefetch(next + c.n * size - 1);
        if (k == c.padded) continue;
        size_t low = least(c.n - k, OCTET);

        store_octet(load_some(type, x + k * size, low), y);
        store_octet(load_some(type, x + (k + low) * size, c.n - k - low), y + OCTET);
    }
}

static void dequantize(tally_stored from, conversion c, float *to)
{
    const tally_quantized_ops *type = tally_stored_quantized(from.type);
    const size_t runs = c.runs, stride = tally_stored_bytes(from.type, c.stride);
    const size_t blocks = (c.n + TALLY_QUANTIZED_BLOCK - 1) / TALLY_QUANTIZED_BLOCK;
    const char *x = from.at;
    float run[DEEPEST];

    c.runs = 1;
    for (size_t i = 0; i < runs; i++, x += stride, to += c.run) {
        if (i + PREFETCH_ROWS < runs) __builtin_prefetch(x + PREFETCH_ROWS * stride);
        type->dequantize(x, blocks, run);
        convert_from(TALLY_STORED_F32, (const char *)run, c, to);
    }
}

static void convert(tally_stored from, conversion c, float *to)
{
    if (from.type >= TALLY_STORED_QUANTIZED) dequantize(from, c, to);
    if (from.type == TALLY_STORED_F32) convert_from(TALLY_STORED_F32, from.at, c, to);
    if (from.type == TALLY_STORED_F16) convert_from(TALLY_STORED_F16, from.at, c, to);
    if (from.type == TALLY_STORED_BF16) convert_from(TALLY_STORED_BF16, from.at, c, to);
    if (from.type == TALLY_STORED_F64) convert_from(TALLY_STORED_F64, from.at, c, to);
}

/* Eight lines of an operand that is not transposed become rows. */
static void read_rows(const tally_lines *l, size_t first, float *scratch, float *to)
{
    tally_stored x =
        tally_stored_from(l->first, least(first, l->count - 1) * l->stride);
    size_t count = first < l->count ? least(OCTET, l->count - first) : 0;
    size_t depth = padded_depth(l), step = l->int16 ? DEEPEST : TALLY_ROW;
    bool in_place = l->int16 && depth == l->depth &&
                    (x.type == TALLY_STORED_F32 || x.type == TALLY_STORED_BF16);
    float *floats = l->int16 ? scratch : to;
    const char *line[OCTET];

    if (!in_place)
        convert(x, (conversion){count, l->depth, depth, l->stride, step, TALLY_GROUP},
                floats);
    for (size_t i = 0; i < OCTET; i++) {
        if (i >= count) memset(floats + i * step, 0, depth * sizeof *floats);
        line[i] = in_place && i < count ? tally_stored_from(x, i * l->stride).at
                                        : (const void *)(floats + i * step);
    }
    if (in_place && x.type == TALLY_STORED_BF16)
        quantize_rows(TALLY_STORED_BF16, line, depth, to);
    else if (l->int16)
        quantize_rows(TALLY_STORED_F32, line, depth, to);
}

/* Up to TALLY_STRIP lines of a transposed operand become panels; `to` may be scratch. */
static void read_panels(const tally_lines *l, size_t first, float *scratch, float *to)
{
    size_t count = least(TALLY_STRIP, l->count - first), depth = padded_depth(l);
    size_t panels = (count + TALLY_PANEL - 1) / TALLY_PANEL;
    size_t step = tally_panel_words(depth);
    float *floats = l->int16 ? scratch : to;

    convert(tally_stored_from(l->first, first),
            (conversion){l->depth, count, panels * TALLY_PANEL, l->stride, TALLY_PANEL,
                         step},
            floats + TALLY_PANEL);
    for (size_t i = 0; i < panels; i++, floats += step) {
        memset(floats + tally_panel_words(l->depth), 0,
               (depth - l->depth) * TALLY_PANEL * sizeof *floats);
        if (l->int16)
            quantize_panel(floats, depth, to + i * tally_panel_words(depth / 2));
    }
}

/* ---- from rows to panels and back ---- */

/* Where line i begins among panels. */
static size_t column_at(size_t i, size_t words)
{
    return i / TALLY_PANEL * tally_panel_words(words) + i % TALLY_PANEL;
}

static void pack_rows(const tally_lines *a, float *scratch, float *to)
{
    size_t words = tally_lines_words(a);

    for (size_t i = 0; i < a->count; i += OCTET, to += OCTET * TALLY_ROW) {
        if (!a->transposed) {
            read_rows(a, i, scratch, to);
            continue;
        }
        const float *from = scratch + column_at(i % TALLY_STRIP, words);

        if (i % TALLY_STRIP == 0) read_panels(a, i, scratch, scratch);
        for (size_t r = 0; a->int16 && r < OCTET; r++)
            to[r * TALLY_ROW + TALLY_WORDS] = from[r];
        for (size_t k = 0; k < words; k += OCTET)
            tally_transpose_8x8(from + (k + 1) * TALLY_PANEL, TALLY_PANEL, to + k,
                                TALLY_ROW);
    }
}

static void pack_panels(const tally_lines *b, float *scratch, float *panels)
{
    size_t words = tally_lines_words(b);
    size_t padded = (b->count + TALLY_PANEL - 1) / TALLY_PANEL * TALLY_PANEL;
    float *rows = scratch + OCTET * DEEPEST;

    for (size_t j = 0; j < padded; j += b->transposed ? TALLY_STRIP : OCTET) {
        float *to = panels + column_at(j, words);

        if (b->transposed) {
            read_panels(b, j, scratch, to);
            continue;
        }
        read_rows(b, j, scratch, rows);
        for (size_t r = 0; b->int16 && r < OCTET; r++)
            to[r] = rows[r * TALLY_ROW + TALLY_WORDS];
        for (size_t k = 0; k < words; k += OCTET)
            tally_transpose_8x8(rows + k, TALLY_ROW, to + (k + 1) * TALLY_PANEL,
                                TALLY_PANEL);
    }
}

const tally_pack_loops tally_pack_table = {pack_rows, pack_panels};
