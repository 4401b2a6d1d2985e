/* streaming.c — matrix multiplication that streams its larger operand without packing it.
 *
 *     c = a b^T:  c[i][j] = sum over k of a[i][k] b[j][k]
 *
 * In a layer b holds the weights.  If a has few rows, each weight is used only a few
 * times, and the packing of both operands that libraries do becomes significant.  Here
 * only a is packed: 64 rows, transposed, so that a register holds one column of 16
 * rows.  Each weight is read in place and multiplied with four such registers; six rows
 * of b make 24 accumulators, which stay in registers.  With AVX2 it is 16 rows in two
 * registers, and 12 accumulators.
 *
 * In a narrow transformer a has thousands of rows, and all of b fits the L2 cache.  The
 * operands then change roles, which also serves c = a b and needs no transposition of c.
 *
 * A value of c is one sum in the order of k, so its bits do not depend on the number of
 * rows or threads.
 *
 * State: half a MiB for each thread that multiplies at the same time, until the process
 * ends. */

#include "kernels/gemm/streaming.h"

#if defined(__AVX2__) && !defined(TALLY_DOUBLE)

#    include "kernels/gemm/workspace.h"
#    include "kernels/vector/transpose.h"

enum {
    LANES = TALLY_LANES,          /* floats per register */
    WIDE = LANES == 16 ? 64 : 16, /* rows of a at a time */
    TALL = 6,                     /* rows of b accumulated in registers */
    BLOCK = 48,                   /* rows of b between stores to c */
    DEEP = 2048,                  /* columns of both at a time */
};

static_assert(WIDE % LANES == 0 && BLOCK % TALL == 0, "the sums are whole tiles");

/* The buffers of one thread. */
typedef struct workspace {
    float packed[DEEP * WIDE], sums[BLOCK * WIDE];
} workspace;

/* rows × columns floats with row stride `row`. */
typedef struct matrix {
    const float *at;
    size_t rows, columns, row;
} matrix;

#    ifdef __AVX512F__

static __mmask16 first_lanes(size_t count)
{
    return (__mmask16)((1u << least(count, LANES)) - 1);
}

/* v[i] lane j <- v[j] lane i: pairs of rows, then of pairs, then whole quarters. */
static inline void transpose_16x16(__m512 v[LANES])
{
    __m512 t[LANES];

    for (int i = 0; i < LANES; i += 2) {
        t[i] = _mm512_unpacklo_ps(v[i], v[i + 1]);
        t[i + 1] = _mm512_unpackhi_ps(v[i], v[i + 1]);
    }
    for (int i = 0; i < LANES; i += 4)
        for (int k = 0; k < 2; k++) {
            __m512d low = _mm512_castps_pd(t[i + k]);
            __m512d high = _mm512_castps_pd(t[i + k + 2]);

            v[i + 2 * k] = _mm512_castpd_ps(_mm512_unpacklo_pd(low, high));
            v[i + 2 * k + 1] = _mm512_castpd_ps(_mm512_unpackhi_pd(low, high));
        }
    for (int i = 0; i < 4; i++) {
        __m512 even = _mm512_shuffle_f32x4(v[i], v[i + 4], 0x88);
        __m512 odd = _mm512_shuffle_f32x4(v[i], v[i + 4], 0xdd);
        __m512 even2 = _mm512_shuffle_f32x4(v[i + 8], v[i + 12], 0x88);
        __m512 odd2 = _mm512_shuffle_f32x4(v[i + 8], v[i + 12], 0xdd);

        t[i] = _mm512_shuffle_f32x4(even, even2, 0x88);
        t[i + 4] = _mm512_shuffle_f32x4(odd, odd2, 0x88);
        t[i + 8] = _mm512_shuffle_f32x4(even, even2, 0xdd);
        t[i + 12] = _mm512_shuffle_f32x4(odd, odd2, 0xdd);
    }
    for (int i = 0; i < LANES; i++)
        v[i] = t[i];
}

/* to <- the transpose of `from` (+ to when add); `row` is the row stride of `to`. */
static void turn(matrix from, bool add, float *to, size_t row)
{
    __m512 v[LANES];

    for (size_t i = 0; i < from.rows; i += LANES)
        for (size_t j = 0; j < from.columns; j += LANES) {
            size_t rows = least(LANES, from.rows - i);
            size_t columns = least(LANES, from.columns - j);

            for (size_t k = 0; k < LANES; k++)
                v[k] = k < rows
                           ? _mm512_maskz_loadu_ps(first_lanes(columns),
                                                   from.at + (i + k) * from.row + j)
                           : _mm512_setzero_ps();
            transpose_16x16(v);
            for (size_t k = 0; k < columns; k++) {
                float *at = to + (j + k) * row + i;

                if (add)
                    v[k] = _mm512_add_ps(v[k],
                                         _mm512_maskz_loadu_ps(first_lanes(rows), at));
                _mm512_mask_storeu_ps(at, first_lanes(rows), v[k]);
            }
        }
}

#    else

static void turn(matrix from, bool add, float *to, size_t row)
{
    float tile[LANES * LANES];

    for (size_t i = 0; i < from.rows; i += LANES)
        for (size_t j = 0; j < from.columns; j += LANES) {
            const size_t rows = least(LANES, from.rows - i);
            const size_t columns = least(LANES, from.columns - j);
            const float *first = from.at + i * from.row + j;

            if (rows == LANES && columns == LANES) {
                tally_transpose_8x8(first, from.row, tile, LANES);
            } else {
                float padded[LANES * LANES] = {0};

                for (size_t k = 0; k < rows; k++)
                    store(tally_lanes_load(first + k * from.row, columns),
                          padded + k * LANES);
                tally_transpose_8x8(padded, LANES, tile, LANES);
            }
            for (size_t k = 0; k < columns; k++) {
                float *at = to + (j + k) * row + i;
                const tally_lanes v = load(tile + k * LANES);

                tally_lanes_store(add ? v + tally_lanes_load(at, rows) : v, at, rows);
            }
        }
}

#    endif

typedef tally_lanes accumulators[TALL][WIDE / LANES];

/* sum[i][] <- sum over k of row[i][k] packed[k][], specialized for each number of registers
 * per row.  Prefetches the next rows from `next` on, since the CPU would stall at the
 * start of each. */
INLINE void accumulate(int registers, size_t depth, const float *const row[TALL],
                       const float *next, const float *packed, accumulators sum)
{
    for (int i = 0; i < TALL; i++)
        for (int j = 0; j < registers; j++)
            sum[i][j] = (tally_lanes){0};
    for (size_t k = 0; k < depth; k++) {
        __builtin_prefetch(next + k * TALL, 0, 2);
        for (int i = 0; i < TALL; i++)
            for (int j = 0; j < registers; j++)
                sum[i][j] = multiply_add(
                    repeat(row[i][k]), load(packed + k * WIDE + j * LANES), sum[i][j]);
    }
}

INLINE void multiply(int registers, size_t depth, const float *const b[TALL],
                     const float *next, const float *a, float *sums)
{
    accumulators sum;

    accumulate(registers, depth, b, next, a, sum);
    for (int i = 0; i < TALL; i++)
        for (int j = 0; j < registers; j++)
            store(sum[i][j], sums + i * WIDE + j * LANES);
}

/* r->sums <- b r->packed for at most BLOCK rows of b.  The last row is repeated to fill a
 * multiple of TALL.  left: the remaining rows, including later blocks. */
static void multiply_block(matrix b, size_t left, size_t width, workspace *r)
{
    for (size_t i = 0; i < b.rows; i += TALL) {
        const float *row[TALL];
        const float *next = i + 2 * TALL <= left && b.row == b.columns
                                ? b.at + (i + TALL) * b.row
                                : r->packed;
        float *sums = r->sums + i * WIDE;

        for (size_t k = 0; k < TALL; k++)
            row[k] = b.at + least(i + k, b.rows - 1) * b.row;
        switch ((width + LANES - 1) / LANES) {
        case 1:
            multiply(1, b.columns, row, next, r->packed, sums);
            break;
#    ifdef __AVX512F__
        case 2:
            multiply(2, b.columns, row, next, r->packed, sums);
            break;
        case 3:
            multiply(3, b.columns, row, next, r->packed, sums);
            break;
#    endif
        default:
            multiply(WIDE / LANES, b.columns, row, next, r->packed, sums);
        }
    }
}

/* Adds the contribution of columns [k, k + depth) to c, for WIDE rows from `first`
 * on. */
static void multiply_panel(const tally_gemm *g, size_t first, size_t k, workspace *r)
{
    size_t width = least(WIDE, g->p.rows - first), depth = least(DEEP, g->p.inner - k);

    turn((matrix){g->a + first * g->row_a + k, width, depth, g->row_a}, false,
         r->packed, WIDE);
    for (size_t j = 0; j < g->p.columns; j += BLOCK) {
        size_t rows = least(BLOCK, g->p.columns - j);

        multiply_block((matrix){g->b + j * g->row_b + k, rows, depth, g->row_b},
                       g->p.columns - j, width, r);
        turn((matrix){r->sums, rows, width, WIDE}, g->add || k > 0,
             g->c + first * g->row_c + j, g->row_c);
    }
}

static void stream_b(const tally_gemm *g, workspace *r)
{
    tally_gemm plain = *g;

    plain.add = g->add || g->bias;
    for (size_t i = 0; g->bias && i < g->p.rows; i++)
        memcpy(g->c + i * g->row_c, g->bias, g->p.columns * sizeof *g->c);
    for (size_t k = 0; k < g->p.inner; k += DEEP)
        for (size_t first = 0; first < g->p.rows; first += WIDE)
            multiply_panel(&plain, first, k, r);
}

/* All of b, in panels of WIDE columns of c. */
static void pack_b(const tally_gemm *g, float *to)
{
    const size_t depth = g->p.inner;

    for (size_t j = 0; j < g->p.columns; j += WIDE, to += depth * WIDE) {
        const size_t width = least(WIDE, g->p.columns - j);

        if (width < WIDE) memset(to, 0, depth * WIDE * sizeof *to);
        if (g->turn == TALLY_NT)
            turn((matrix){g->b + j * g->row_b, width, depth, g->row_b}, false, to,
                 WIDE);
        else
            for (size_t k = 0; k < depth; k++)
                memcpy(to + k * WIDE, g->b + k * g->row_b + j, width * sizeof *to);
    }
}

/* rows × width values of c from row i and column j on. */
INLINE void multiply_tile(const tally_gemm *g, size_t i, size_t j, size_t rows,
                          size_t width, const float *packed)
{
    const float *next =
        i + 2 * TALL <= g->p.rows ? g->a + (i + TALL) * g->row_a : packed;
    const float *row[TALL];
    float *c = g->c + i * g->row_c + j;
    accumulators sum;

    for (size_t k = 0; k < TALL; k++)
        row[k] = g->a + (i + least(k, rows - 1)) * g->row_a;
    for (size_t k = 0; k < rows; k++)
        for (size_t v = 0; v < width; v += 16)
            __builtin_prefetch(c + k * g->row_c + v, 0, 2);
    accumulate(WIDE / LANES, g->p.inner, row, next, packed, sum);
    UNROLLED
    for (size_t k = 0; k < TALL; k++) {
        if (k >= rows) break;
        float *to = c + k * g->row_c;
        const float *old = g->bias ? g->bias + j : to;

        UNROLLED
        for (size_t v = 0; v < WIDE; v += LANES) {
            tally_lanes value = sum[k][v / LANES];

            if (v >= width) break;
            if (g->bias || g->add) value += tally_lanes_load(old + v, width - v);
            tally_lanes_store(value, to + v, width - v);
        }
    }
}

/* g is a copy, so that the stores to c cannot alias it. */
static void stream_a(tally_gemm g, workspace *r)
{
    pack_b(&g, r->packed);
    for (size_t i = 0; i < g.p.rows; i += TALL)
        for (size_t j = 0; j < g.p.columns; j += WIDE) {
            const size_t rows = least(TALL, g.p.rows - i), width = g.p.columns - j;
            const float *packed = r->packed + j * g.p.inner;

            if (width >= WIDE)
                multiply_tile(&g, i, j, rows, WIDE, packed);
            else
                multiply_tile(&g, i, j, rows, width, packed);
        }
}

bool tally_stream_multiply(const tally_gemm *g)
{
    const size_t panels = (g->p.columns + WIDE - 1) / WIDE;
    const bool packs_b =
        panels * g->p.inner <= DEEP &&
        (g->turn == TALLY_NN || (g->turn == TALLY_NT && g->p.rows > 128));

    if ((g->turn != TALLY_NT && !packs_b) || g->p.inner == 0) return false;
    workspace *r = tally_gemm_workspace_acquire(sizeof *r);

    if (!r) return false;
    if (packs_b)
        stream_a(*g, r);
    else
        stream_b(g, r);
    tally_gemm_workspace_release(r);
    return true;
}

#else

bool tally_stream_multiply(const tally_gemm *g)
{
    (void)g;
    return false;
}

#endif
