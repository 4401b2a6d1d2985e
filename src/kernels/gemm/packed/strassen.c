/* strassen.c — one level of Strassen's algorithm on quantized operands, for AVX2.
 *
 *     M1 = (A11 + A22)(B11 + B22)    M5 = (A11 + A12) B22           C11 = M1 + M4 - M5 + M7
 *     M2 = (A21 + A22) B11           M6 = (A21 - A11)(B11 + B12)    C12 = M3 + M5
 *     M3 = A11 (B12 - B22)           M7 = (A12 - A22)(B21 + B22)    C21 = M2 + M4
 *     M4 = A22 (B21 - B11)                                          C22 = M1 - M2 + M3 + M6
 *
 * Strassen, Gaussian Elimination is not Optimal, 1969.  A is 12 packed rows and B two panels.
 * The identities hold modulo 2^32 and C fits 32 bits (pack.c), so the bits are those of
 * int16_tile.c even where an M wraps around. */

#include "kernels/gemm/packed/strassen.h"

#include "kernels/gemm/packed/madd.h"
#include "kernels/gemm/packed/octet.h"

enum {
    ROWS = TALLY_STRASSEN_ROWS / 2, /* of an M */
    VECTORS = TALLY_PANEL / OCTET,
    PRODUCTS = 7,
    SUMS = TALLY_STRASSEN_SUMS,
    STEPS = 4 /* unrolled */
};

typedef struct product {
    octet_bits at[ROWS][VECTORS];
} product;

/* ---- the sums of the operands ---- */

INLINE __m256i load_pairs(const float *at)
{
    return (__m256i)load_floats(at);
}

/* Stores a saturated sum; returns the largest magnitudes so far. */
INLINE __m256i store_sum(__m256i sum, float *to, __m256i largest)
{
    store_octet((octet)sum, to);
    return _mm256_max_epu16(largest, _mm256_abs_epi16(sum));
}

INLINE bool none_saturated(__m256i largest)
{
    const __m256i excess = _mm256_subs_epu16(largest, _mm256_set1_epi16(INT16_MAX - 1));

    return _mm256_testz_si256(excess, excess);
}

/* Sums of rows have the stride of rows, so two of them lie side by side. */
INLINE size_t row_sum_at(size_t s)
{
    return s / 2 * ROWS * TALLY_ROW + s % 2 * (TALLY_WORDS / 2);
}

static bool sum_rows(const float *a, size_t half, float *sums)
{
    __m256i largest = {0};

    for (size_t i = 0; i < ROWS; i++)
        for (size_t k = 0; k < half; k += OCTET) {
            const size_t at = i * TALLY_ROW + least(k, half - OCTET);
            const float *upper = a + at, *lower = upper + (size_t)ROWS * TALLY_ROW;
            const __m256i a11 = load_pairs(upper), a12 = load_pairs(upper + half);
            const __m256i a21 = load_pairs(lower), a22 = load_pairs(lower + half);
            const __m256i sum[SUMS] = {
                _mm256_adds_epi16(a11, a22), _mm256_adds_epi16(a21, a22),
                _mm256_adds_epi16(a11, a12), _mm256_subs_epi16(a21, a11),
                _mm256_subs_epi16(a12, a22)};

            UNROLLED
            for (size_t s = 0; s < SUMS; s++)
                largest = store_sum(sum[s], sums + row_sum_at(s) + at, largest);
        }
    return none_saturated(largest);
}

/* The first sum of every pair of panels, then the second, and so on. */
static bool sum_panels(const tally_packed_tile *t, float *sums)
{
    const size_t pairs = t->columns / TALLY_STRASSEN_COLUMNS;
    const size_t panel = tally_panel_words(t->words), half = t->words / 2 * TALLY_PANEL;
    const float *left = t->b + TALLY_PANEL;
    __m256i largest = {0};

    for (size_t pair = 0; pair < pairs; pair++, left += 2 * panel, sums += half)
        for (size_t k = 0; k < half; k += OCTET) {
            const float *upper = left + k, *lower = upper + half;
            const __m256i b11 = load_pairs(upper), b12 = load_pairs(upper + panel);
            const __m256i b21 = load_pairs(lower), b22 = load_pairs(lower + panel);
            const __m256i sum[SUMS] = {
                _mm256_adds_epi16(b11, b22), _mm256_subs_epi16(b12, b22),
                _mm256_subs_epi16(b21, b11), _mm256_adds_epi16(b11, b12),
                _mm256_adds_epi16(b21, b22)};

            UNROLLED
            for (size_t s = 0; s < SUMS; s++)
                largest = store_sum(sum[s], sums + s * pairs * half + k, largest);
        }
    return none_saturated(largest);
}

/* ---- the products ---- */

/* m <- a b.  Meanwhile it prefetches a row of twice as many words. */
INLINE void multiply_quarters(const float *a, const float *b, size_t words,
                              const float *row, product *m)
{
    tally_pairs sum[ROWS][VECTORS] = {{{0}}};

    for (const float *end = a + words; a < end; a += STEPS, row += 2 * (size_t)STEPS) {
        __builtin_prefetch(row, 0, 2);
        UNROLLED
        for (size_t k = 0; k < STEPS; k++, b += TALLY_PANEL) {
            const tally_pairs right[] = {(tally_pairs)load_floats(b),
                                         (tally_pairs)load_floats(b + OCTET)};

            UNROLLED
            for (size_t i = 0; i < ROWS; i++)
                tally_add_pair_products(
                    (tally_pairs)_mm256_broadcast_ss(a + i * TALLY_ROW + k), right,
                    sum[i]);
        }
    }
    UNROLLED
    for (size_t i = 0; i < ROWS; i++) {
        m->at[i][0] = (octet_bits)sum[i][0];
        m->at[i][1] = (octet_bits)sum[i][1];
    }
}

/* Eight values of c from (i, j) on. */
INLINE void store_values(const tally_packed_tile *t, octet_bits sum, size_t i, size_t j)
{
    const float *scales =
        t->b + j / TALLY_PANEL * tally_panel_words(t->words) + j % TALLY_PANEL;
    octet value = _mm256_cvtepi32_ps((__m256i)sum) * t->a[i * TALLY_ROW + TALLY_WORDS] *
                  load_floats(scales);
    tally_real *c = t->c + i * t->row_c + j;

    if (t->add || t->bias) value += load_floats(t->add ? c : t->bias + j);
    memcpy(c, &value, sizeof value);
}

static void combine(tally_packed_tile t, const product m[PRODUCTS], size_t pair)
{
    for (size_t i = 0; i < ROWS; i++) {
        UNROLLED
        for (size_t v = 0; v < VECTORS; v++) {
            const size_t j = pair * TALLY_STRASSEN_COLUMNS + v * OCTET;
            const octet_bits m1 = m[0].at[i][v], m2 = m[1].at[i][v], m3 = m[2].at[i][v],
                             m4 = m[3].at[i][v], m5 = m[4].at[i][v], m6 = m[5].at[i][v],
                             m7 = m[6].at[i][v];

            store_values(&t, m1 + m4 - m5 + m7, i, j);
            store_values(&t, m3 + m5, i, j + TALLY_PANEL);
            store_values(&t, m2 + m4, i + ROWS, j);
            store_values(&t, m1 - m2 + m3 + m6, i + ROWS, j + TALLY_PANEL);
        }
    }
}

INLINE void prefetch_result(const tally_packed_tile *t, size_t i, size_t pair)
{
    const tally_real *c = t->c + i * t->row_c + pair * TALLY_STRASSEN_COLUMNS;

    for (size_t half = 0; half < 2; half++, c += ROWS * t->row_c) {
        __builtin_prefetch(c + TALLY_PANEL - 1, 1);
        __builtin_prefetch(c + TALLY_STRASSEN_COLUMNS - 1, 1);
    }
}

/* Each factor of A meets all its factors of B while it is in the L1 cache.  The last
 * products prefetch the next rows. */
static bool multiply_strip(const tally_packed_tile *t, const float *sums,
                           float *scratch, tally_prefetcher next[2])
{
    const size_t pairs = t->columns / TALLY_STRASSEN_COLUMNS, words = t->words / 2;
    const size_t panel = tally_panel_words(t->words), half = words * TALLY_PANEL;
    const float *a22 = t->a + (size_t)ROWS * TALLY_ROW + words,
                *b11 = t->b + TALLY_PANEL;

    const struct {
        const float *a, *b;
        size_t step; /* of b, from pair to pair */
    } factors[PRODUCTS] = {
        {scratch + row_sum_at(0), sums,                    half     },
        {scratch + row_sum_at(1), b11,                     2 * panel},
        {t->a,                    sums + pairs * half,     half     },
        {a22,                     sums + 2 * pairs * half, half     },
        {scratch + row_sum_at(2), b11 + panel + half,      2 * panel},
        {scratch + row_sum_at(3), sums + 3 * pairs * half, half     },
        {scratch + row_sum_at(4), sums + 4 * pairs * half, half     },
    };

    product(*m)[PRODUCTS] = (void *)(scratch + row_sum_at(SUMS + 1));
    const float *next_rows = t->a + (size_t)TALLY_STRASSEN_ROWS * TALLY_ROW;
    size_t left = PRODUCTS * pairs;

    if (!sum_rows(t->a, words, scratch)) return false;
    for (size_t p = 0; p < PRODUCTS; p++)
        for (size_t pair = 0; pair < pairs; pair++) {
            const size_t row = least(--left, TALLY_STRASSEN_ROWS - 1);

            if (p < ROWS) prefetch_result(t, p, pair);
            if (p % 2 == 0) {
                tally_prefetcher_advance(&next[0]);
                tally_prefetcher_advance(&next[1]);
            }
            multiply_quarters(factors[p].a, factors[p].b + pair * factors[p].step,
                              words, next_rows + row * TALLY_ROW, &m[pair][p]);
            if (p == PRODUCTS - 1) combine(*t, m[pair], pair);
        }
    return true;
}

const tally_strassen tally_strassen_avx2 = {sum_panels, multiply_strip};
