/* row_sums.c — a b and a^T b for the backward pass of a small batch, skipping the zeros of a.
 *
 *     c[i][] = sum over the k with a[i][k] != 0 of a[i][k] b[k][]
 *
 * In both multiplications of a layer's backward pass, a is the gradient of its output.  Behind a
 * ReLU at least half of that is zero.  Each term loads its own vector of b, so a dense a is
 * better left to other kernels.  Blocks of b are copied, since rows that are a power of two apart
 * would share few sets of the L1 cache.
 *
 * A value of c is one sum in the order of k, so its bits do not depend on the blocks or threads.
 * Unlike in a dense multiplication, 0 times infinity is 0. */

#include "kernels/gemm/row_sums.h"

#if defined(__AVX2__) && !defined(TALLY_DOUBLE)

#    include "kernels/vector/fma.h"
#    include "kernels/vector/prefetch.h"
#    include "kernels/vector/prefetcher.h"

#    include <stdalign.h>

enum {
    VECTORS = TALLY_LANES == 16 ? 8 : 12, /* accumulators */
    STRIP = VECTORS * TALLY_LANES,
    PREFETCHES = TALLY_LANES == 16,  /* the next block of b; not measured with AVX2 */
    LINE = 16,                       /* floats */
    MAX_ROWS = 8 * TALLY_LANES,      /* of a at a time */
    BLOCK_VALUES = 6144,             /* of b at a time, which stay in the L1 cache */
    MAX_DEPTH = BLOCK_VALUES / STRIP /* rows of b at a time */
};

static_assert(MAX_DEPTH > 0 && MAX_DEPTH * STRIP <= BLOCK_VALUES,
              "each row of a block holds at least one strip");
static_assert(BLOCK_VALUES <= UINT16_MAX, "an offset in a block has 16 bits");
static_assert(STRIP % LINE == 0 && MAX_DEPTH % TALLY_LANES == 0,
              "strips are whole cache lines, and lists of terms whole vectors");

/* The nonzero values in a part of a row of a, and the rows of b that they multiply. */
typedef struct terms {
    size_t count;
    float factor[MAX_DEPTH];
    uint16_t offset[MAX_DEPTH]; /* in the block */
} terms;

static void list_terms(const tally_gemm *g, size_t i, size_t first, size_t depth,
                       size_t width, terms *t)
{
    const size_t step = g->turn == TALLY_TN ? g->row_a : 1;
    const float *a = g->a + (g->turn == TALLY_TN ? i : i * g->row_a) + first * step;
    size_t count = 0;

#    if defined(__AVX512F__) && !defined(TALLY_EMULATED_AVX512)
    const __m512i lane =
        _mm512_setr_epi32(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
    const __m512i indices = _mm512_mullo_epi32(lane, _mm512_set1_epi32((int)step));
    __m512i offsets = _mm512_mullo_epi32(lane, _mm512_set1_epi32((int)width));

    for (size_t k = 0; k < depth; k += TALLY_LANES) {
        const __mmask16 valid = (__mmask16)((1U << least(TALLY_LANES, depth - k)) - 1);
        const __m512 zero = _mm512_setzero_ps();
        const __m512 values =
            step == 1 ? _mm512_maskz_loadu_ps(valid, a + k)
                      : _mm512_mask_i32gather_ps(zero, valid, indices, a + k * step, 4);
        const __mmask16 nonzero = _mm512_cmp_ps_mask(values, zero, _CMP_NEQ_UQ);

        _mm512_storeu_ps(t->factor + count, _mm512_maskz_compress_ps(nonzero, values));
        _mm256_storeu_si256(
            (__m256i_u *)(t->offset + count),
            _mm512_cvtepi32_epi16(_mm512_maskz_compress_epi32(nonzero, offsets)));
        offsets =
            _mm512_add_epi32(offsets, _mm512_set1_epi32(TALLY_LANES * (int)width));
        count += (size_t)__builtin_popcount(nonzero);
    }
#    else
    for (size_t k = 0; k < depth; k++) {
        uint32_t bits;

        memcpy(&bits, a + k * step, sizeof bits);
        memcpy(&t->factor[count], &bits, sizeof bits);
        t->offset[count] = (uint16_t)(k * width);
        count += bits << 1 != 0;
    }
#    endif
    t->count = count;
}

/* `vectors` times `lanes` values of a row of c. */
INLINE void sum_strip(size_t vectors, size_t lanes, const terms *t, const float *block,
                      bool add, float *c)
{
    tally_lanes sum[VECTORS];

    UNROLLED
    for (size_t v = 0; v < vectors; v++)
        sum[v] = add ? tally_lanes_load(c + v * TALLY_LANES, lanes) : (tally_lanes){0};
    for (size_t k = 0; k < t->count; k++) {
        const tally_lanes factor = repeat(t->factor[k]);
        const float *b = block + t->offset[k];

        __asm__("" : "+r"(b)); /* or GCC keeps an index for each vector */
        UNROLLED
        for (size_t v = 0; v < vectors; v++)
            sum[v] = multiply_add(factor, load(b + v * TALLY_LANES), sum[v]);
    }
    UNROLLED
    for (size_t v = 0; v < vectors; v++)
        tally_lanes_store(sum[v], c + v * TALLY_LANES, lanes);
}

/* next: a later row of c, which another rank may have in its cache. */
INLINE void sum_row(const terms *t, const float *block, size_t n, bool add, float *c,
                    const float *next)
{
    size_t j = 0;

    for (; j + STRIP <= n; j += STRIP) {
        for (size_t k = 0; k < STRIP; k += LINE)
            tally_prefetch_for_write(next + j + k);
        sum_strip(VECTORS, TALLY_LANES, t, block + j, add, c + j);
    }
    for (; j + 4 * TALLY_LANES <= n; j += 4 * TALLY_LANES)
        sum_strip(4, TALLY_LANES, t, block + j, add, c + j);
    for (; j + 2 * TALLY_LANES <= n; j += 2 * TALLY_LANES)
        sum_strip(2, TALLY_LANES, t, block + j, add, c + j);
    for (; j < n; j += TALLY_LANES)
        sum_strip(1, n - j, t, block + j, add, c + j);
}

INLINE void copy_row(const float *from, size_t n, float *to)
{
    size_t j = 0;

    for (; j + STRIP <= n; j += STRIP) {
        UNROLLED
        for (size_t v = 0; v < STRIP; v += TALLY_LANES)
            store(load(from + j + v), to + j + v);
    }
    for (; j < n; j += TALLY_LANES)
        store(tally_lanes_load(from + j, n - j), to + j);
}

/* The block of b that is copied after the one at row k and column j. */
static tally_runs next_block(const tally_gemm *g, size_t k, size_t depth, size_t j,
                             size_t width)
{
    j += width;
    if (j >= g->p.columns) j = 0, k += depth;
    if (k >= g->p.inner) return (tally_runs){0};
    return (tally_runs){
        (uintptr_t)(g->b + k * g->row_b + j), least(depth, g->p.inner - k),
        least(width, g->p.columns - j) * sizeof(float), g->row_b * sizeof(float)};
}

/* What rows [k, k + depth) of b contribute to at most MAX_ROWS rows of c. */
static void sum_block(const tally_gemm *g, size_t first, size_t k, size_t depth)
{
    const size_t rows = least(MAX_ROWS, g->p.rows - first), columns = g->p.columns;
    const size_t width = BLOCK_VALUES / depth / STRIP * STRIP;
    alignas(64) float block[BLOCK_VALUES];
    terms t[MAX_ROWS];
    tally_prefetcher prefetcher = {0};

    for (size_t i = 0; i < rows; i++)
        list_terms(g, first + i, k, depth, width, &t[i]);
    for (size_t j = 0; j < columns; j += width) {
        const size_t n = least(width, columns - j);

        for (size_t u = 0; u < depth; u++)
            copy_row(g->b + (k + u) * g->row_b + j, n, block + u * width);
        const tally_runs following = next_block(g, k, depth, j, width);

        if (PREFETCHES) tally_prefetcher_start(&prefetcher, &following, 1, rows);
        for (size_t i = 0; i < rows; i++) {
            float *c = g->c + (first + i) * g->row_c + j;
            const float *next = first + i + 2 < g->p.rows ? c + 2 * g->row_c : c;

            if (PREFETCHES) tally_prefetcher_advance(&prefetcher);
            if (g->add || k > 0)
                sum_row(&t[i], block, n, true, c, next);
            else
                sum_row(&t[i], block, n, false, c, next);
        }
    }
}

bool tally_row_sums(const tally_gemm *g)
{
    if (g->turn == TALLY_NT || g->p.inner == 0) return false;
    if (g->row_a > INT32_MAX / TALLY_LANES) return false; /* the indices of a gather */
    for (size_t i = 0; i < g->p.rows; i += MAX_ROWS)
        for (size_t k = 0; k < g->p.inner; k += MAX_DEPTH)
            sum_block(g, i, k, least(MAX_DEPTH, g->p.inner - k));
    return true;
}

#else

bool tally_row_sums(const tally_gemm *g)
{
    (void)g;
    return false;
}

#endif
