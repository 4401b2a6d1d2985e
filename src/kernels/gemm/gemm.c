/* gemm.c — one matrix multiplication in one thread, by OpenBLAS, oneDNN or our kernels.
 *
 * A table says which of them computes a shape in float.
 * It was measured with one thread on AMD's Zen 5, OpenBLAS 0.3.21 with
 * its kernels for AVX-512 (SkylakeX and later) and oneDNN 2.6.3, for batches of 1 to
 * 1000 rows and layers of 64 x 10 to 2048 x 2048.  Those kernels are the fastest up to
 * a million terms; above, OpenBLAS does 0.8 to 0.95 of the best, and its AVX2 kernels
 * (OPENBLAS_CORETYPE=Haswell, or a processor that it does not know) half.  Without
 * AVX-512 a rule of its own decides, and in double all is OpenBLAS.
 *
 * Without `add` the old c is never read, so it may hold anything, NaN included.  Bits
 * depend on the library, on the kernel it picks for the processor, and on the number of
 * threads.  The mode of kernels/machine/reproducible.h uses no library, nor does a product of
 * floats with the flag `reproducible`. */

#include "kernels/gemm/gemm.h"

#include "base/scalar.h"
#include "kernels/gemm/blas_threads.h"
#include "kernels/gemm/double_tiles.h"
#include "kernels/gemm/onednn.h"
#include "kernels/gemm/packed/packed.h"
#include "kernels/gemm/row_sums.h"
#include "kernels/gemm/streaming.h"
#include "kernels/machine/isa.h"
#include "kernels/machine/reproducible.h"

#include <cblas.h>

#include <assert.h>
#include <limits.h>
#include <math.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { SIDE = 96 }; /* of the blocks that are converted for BLAS */

static tally_stream *const streams[] = TALLY_EACH_ISA(tally_stream_multiply);
static tally_row_sums_loop *const row_sums[] = TALLY_EACH_ISA(tally_row_sums);

/* A row holds for products of its turn with at most so many rows, columns, values and
 * terms in all; `wide` ones where OpenBLAS has taken kernels for AVX-512, which include
 * some for small matrices: up to a million terms, and of a b^T up to 1200 values. */
typedef struct choice {
    int turn; /* tally_turn, or ANY */
    size_t rows, columns;
    double values, terms;
    bool wide;
    tally_way way;
} choice;

enum { ANY = -1 };

#define MANY SIZE_MAX

/* The first row that holds decides. */
static const choice table[] = {
    {ANY,      MANY, MANY, HUGE_VAL, 1 << 14,  false, TALLY_BLAS  }, /* calls cost more */
    {TALLY_NT, MANY, MANY, 1200,     1e6,      true,  TALLY_BLAS  },
    {TALLY_NT, 15,   MANY, HUGE_VAL, HUGE_VAL, false, TALLY_SGEMM },
    {TALLY_NT, 64,   MANY, HUGE_VAL, HUGE_VAL, false, TALLY_STREAM},
    {TALLY_NT, MANY, 128,  HUGE_VAL, HUGE_VAL, false, TALLY_MATMUL},
    {TALLY_NT, 128,  MANY, HUGE_VAL, HUGE_VAL, false, TALLY_STREAM},
    {TALLY_NT, MANY, MANY, HUGE_VAL, HUGE_VAL, false, TALLY_MATMUL},
    {ANY,      MANY, MANY, HUGE_VAL, 1e6,      true,  TALLY_BLAS  },
    {ANY,      MANY, MANY, HUGE_VAL, HUGE_VAL, false, TALLY_SGEMM },
};

#ifdef TALLY_DOUBLE
#    define GEMV cblas_dgemv
#    define GEMM cblas_dgemm
#else
#    define GEMV cblas_sgemv
#    define GEMM cblas_sgemm
#endif

static void by_blas(const tally_gemm *g)
{
    int rows = (int)g->p.rows, columns = (int)g->p.columns, inner = (int)g->p.inner;
    enum CBLAS_TRANSPOSE turn_a = g->turn == TALLY_TN ? CblasTrans : CblasNoTrans;
    enum CBLAS_TRANSPOSE turn_b = g->turn == TALLY_NT ? CblasTrans : CblasNoTrans;
    int row_a = (int)g->row_a, row_b = (int)g->row_b, row_c = (int)g->row_c;
    tally_real beta = g->add ? 1 : 0;

    if (rows == 0 || columns == 0) return;
    SCOPED_BLAS_CALL;

    /* One row by a b^T: what multiplies matrices would first copy all of b. */
    if (rows == 1 && g->turn == TALLY_NT)
        GEMV(CblasRowMajor, CblasNoTrans, columns, inner, 1, g->b, row_b, g->a, 1, beta,
             g->c, 1);
    else
        GEMM(CblasRowMajor, turn_a, turn_b, rows, columns, inner, 1, g->a, row_a, g->b,
             row_b, beta, g->c, row_c);
}

static double count_terms(tally_product p)
{
    return (double)p.rows * (double)p.columns * (double)p.inner;
}

/* Whether OpenBLAS has taken kernels for AVX-512. */
static bool is_wide(void)
{
    static const char *const wide[] = {"SkylakeX", "Cooperlake", "Sapphirerapids"};

    for (size_t i = 0; i < sizeof wide / sizeof *wide; i++)
        if (strcasecmp(tally_gemm_core(), wide[i]) == 0) return true;
    return false;
}

static bool is_float(void)
{
    return sizeof(tally_real) == sizeof(float);
}

static bool is_there(tally_way way)
{
    if (way == TALLY_STREAM) return tally_isa_best() == TALLY_AVX512 && is_float();
    return way == TALLY_BLAS || tally_onednn_pays();
}

static bool holds(const choice *row, tally_turn turn, tally_product p)
{
    return (row->turn == ANY || row->turn == (int)turn) && p.rows <= row->rows &&
           p.columns <= row->columns &&
           (double)p.rows * (double)p.columns <= row->values &&
           count_terms(p) <= row->terms && (!row->wide || is_wide());
}

/* Whether packing b costs more than it saves. */
static bool has_few_rows(tally_turn turn, tally_product p)
{
    return turn != TALLY_TN && p.rows <= (turn == TALLY_NT ? 12 : 4);
}

static tally_way own_way(tally_turn turn, tally_product p)
{
    return has_few_rows(turn, p) ? TALLY_DOTS : TALLY_PACKED;
}

/* oneDNN copies its operands where 1 / rows + 1 / columns < 0.0038.  Otherwise it is slow down
 * columns whose values are a multiple of 2 KiB apart, and so share few cache sets; in a^T b it
 * reads both operands by columns. */
static bool suits_sgemm_avx2(tally_turn turn, tally_product p)
{
    if (turn == TALLY_NT) return p.rows == 1 || !has_few_rows(turn, p);
    return 1 / (double)p.rows + 1 / (double)p.columns < 0.0038 ||
           (turn == TALLY_NN ? p.columns % 512 > 0 : p.inner <= 64);
}

/* Measured by bench/gemm_table.c on AMD's Zen 3, with oneDNN 2.6 and 3.13.  Our kernels lead on
 * large operands and oneDNN on the rest, but small models would not repay its start-up. */
static tally_way way_of_avx2(tally_turn turn, tally_product p)
{
    if (!is_float()) return TALLY_BLAS;
    if (p.columns >= 128 && p.inner >= 32 && p.rows >= (turn == TALLY_TN ? 128 : 256))
        return TALLY_PACKED;
    if (turn == TALLY_NT && p.rows >= 7 && p.rows <= 64 && p.columns >= 8 &&
        p.inner >= 128)
        return TALLY_STREAM;
    if (count_terms(p) > 1e6 && suits_sgemm_avx2(turn, p)) return TALLY_SGEMM;
    /* Ours would multiply mostly padding. */
    return p.rows == 1 || p.columns < 8 || p.inner < 8 ? TALLY_BLAS : own_way(turn, p);
}

/* The rules that ask this were measured on Intel's Skylake, and the table on a CPU with VNNI. */
static bool is_avx512_without_vnni(void)
{
    return tally_isa_best() == TALLY_AVX512 && !tally_isa_has_vnni(TALLY_AVX512);
}

/* Whether b stays in the L2 cache, in whole panels of the streaming kernel, while many rows pass. */
static bool is_tall(tally_turn turn, tally_product p)
{
    return turn != TALLY_TN && p.rows >= 1024 && p.columns % 64 == 0 && p.inner >= 32 &&
           p.columns * p.inner <= 1 << 16;
}

tally_way tally_gemm_way(tally_turn turn, tally_product p)
{
    const choice *row = table;

    if (tally_is_reproducible()) return own_way(turn, p);
    if (tally_isa_best() == TALLY_AVX2 && tally_onednn_there())
        return way_of_avx2(turn, p);
    if (is_float() && is_tall(turn, p) && is_avx512_without_vnni()) return TALLY_STREAM;
    while (!holds(row, turn, p))
        row++;
    return is_there(row->way) ? row->way : TALLY_BLAS;
}

/* Per term, quantizing b costs in proportion to 1 / rows, quantizing a to 1 / columns, and
 * scaling c to 1 / inner.  On Zen 3 integers are about 1.2 times as fast at this limit. */
bool tally_gemm_int16_pays(tally_product p)
{
    return count_terms(p) > 0 &&
           1 / (double)p.rows + 1 / (double)p.columns + 1 / (double)p.inner < 0.04;
}

/* The percentage of nonzero values up to which skipping the zeros pays; 0: never.  Dense kernels
 * gain more from a larger batch.  AVX2 was measured on Zen 3. */
static size_t max_density(size_t batch)
{
    if (batch < 5 || batch > 256) return 0;
    if (is_avx512_without_vnni()) return batch <= 32 ? 55 : 35;
    return tally_isa_best() == TALLY_AVX2 && batch <= 32 ? 55 : 0;
}

/* Whether a is the gradient of a small batch, with enough zeros in a sample of its values. */
static bool suits_row_sums(const tally_gemm *g)
{
    enum { SAMPLE_ROWS = 32, MIN_WIDTH = 128 };

    const size_t batch = g->turn == TALLY_TN ? g->p.inner : g->p.rows;
    const size_t width = g->turn == TALLY_TN ? g->p.rows : g->p.inner;
    const size_t rows = batch < SAMPLE_ROWS ? batch : SAMPLE_ROWS;
    size_t nonzero = 0;

    if (g->turn == TALLY_NT || width < MIN_WIDTH || g->p.columns < MIN_WIDTH || !g->a ||
        !is_float() || tally_is_reproducible() || max_density(batch) == 0)
        return false;
    for (size_t i = 0; i < rows; i++)
        for (size_t k = 0; k < MIN_WIDTH; k++)
            nonzero += g->a[i * g->row_a + k] != 0;
    return 100 * nonzero <= max_density(batch) * rows * MIN_WIDTH;
}

tally_way tally_gemm_way_of(const tally_gemm *g)
{
    if (g->half_a) return TALLY_MATMUL;
    if (g->int16 && tally_gemm_int16_pays(g->p)) return TALLY_INT16;
    if (g->stored_b.at || g->reproducible) return own_way(g->turn, g->p);
    return suits_row_sums(g) ? TALLY_ROW_SUMS : tally_gemm_way(g->turn, g->p);
}

static size_t at_least_1(size_t n)
{
    return n > 0 ? n : 1; /* BLAS refuses rows of length 0 */
}

tally_gemm tally_gemm_of(tally_turn turn, tally_product p, const tally_real *a,
                         const tally_real *b, tally_real *c)
{
    return (tally_gemm){.turn = turn,
                        .p = p,
                        .a = a,
                        .b = b,
                        .c = c,
                        .row_a = at_least_1(turn == TALLY_TN ? p.rows : p.inner),
                        .row_b = at_least_1(turn == TALLY_NT ? p.inner : p.columns),
                        .row_c = at_least_1(p.columns)};
}

/* to <- rows × columns values of a matrix whose rows are `stride` apart. */
static void convert(tally_stored from, size_t first, size_t stride, size_t rows,
                    size_t columns, tally_real *to)
{
    for (size_t i = 0; i < rows; i++)
        tally_stored_read(from, first + i * stride, columns, to + i * columns);
}

/* Converts the operands for BLAS, a block at a time: in double, or without memory to pack
 * them. */
static void by_converting(const tally_gemm *g, size_t i, size_t j)
{
    tally_real a[SIDE * SIDE], b[SIDE * SIDE];
    size_t k = 0;

    do {
        tally_product p = {tally_min(SIDE, g->p.rows - i),
                           tally_min(SIDE, g->p.columns - j),
                           tally_min(SIDE, g->p.inner - k)};
        tally_gemm part = tally_gemm_of(g->turn, p, a, b, g->c + i * g->row_c + j);

        if (g->turn == TALLY_TN)
            convert(tally_gemm_a(g), k * g->row_a + i, g->row_a, p.inner, p.rows, a);
        else
            convert(tally_gemm_a(g), i * g->row_a + k, g->row_a, p.rows, p.inner, a);
        if (g->turn == TALLY_NT)
            convert(tally_gemm_b(g), j * g->row_b + k, g->row_b, p.columns, p.inner, b);
        else
            convert(tally_gemm_b(g), k * g->row_b + j, g->row_b, p.inner, p.columns, b);
        part.row_c = g->row_c;
        part.add = g->add || k > 0;
        by_blas(&part);
        k += SIDE;
    } while (k < g->p.inner);
}

tally_gemm tally_gemm_start_from_bias(tally_gemm g)
{
    for (size_t i = 0; g.bias && i < g.p.rows; i++)
        memcpy(g.c + i * g.row_c, g.bias, g.p.columns * sizeof *g.c);
    g.add = g.add || g.bias;
    g.bias = NULL;
    return g;
}

bool tally_gemm_reserve_workspace(void)
{
    const tally_real one = 1;
    tally_real result;
    const tally_gemm g =
        tally_gemm_of(TALLY_NN, (tally_product){1, 1, 1}, &one, &one, &result);

    return tally_packed_multiply(tally_packed_float(), &g);
}

/* BLAS would give other bits, so without memory a reproducible multiplication waits for the
 * reserved workspace. */
static bool by_packing(const tally_packed_kernel *kernel, const tally_gemm *g)
{
    while (!tally_packed_multiply(kernel, g)) {
        if (!tally_is_reproducible() || count_terms(g->p) < 1) return false;
        sched_yield();
    }
    return true;
}

bool tally_gemm_by(tally_way way, const tally_gemm *g)
{
    assert(g->p.rows <= INT_MAX && g->p.columns <= INT_MAX && g->p.inner <= INT_MAX);
    assert(!g->panels);
    assert(!g->stored_b.at || way == TALLY_BLAS || way >= TALLY_PACKED);
    if (way == TALLY_INT16 && by_packing(tally_packed_int16(0), g)) return true;
    if (way == TALLY_PACKED && is_float() && by_packing(tally_packed_float(), g))
        return true;
    if (way == TALLY_STREAM && streams[tally_isa_best()](g)) return true;
    const tally_gemm plain = tally_gemm_start_from_bias(*g);
    bool done = false;

    g = &plain;
    if (way == TALLY_SGEMM) done = tally_onednn_sgemm(g);
    if (way == TALLY_MATMUL) done = tally_onednn_matmul(g);
    if (way == TALLY_ROW_SUMS) done = row_sums[tally_isa_best()](g);
    /* oneDNN has no good bf16 kernel for some shapes. */
    if (g->half_a && !done && is_float())
        done = tally_packed_multiply(tally_packed_float(), g);
    if (way == TALLY_DOTS && is_float() && g->turn != TALLY_TN) {
        tally_packed_dots(g);
        done = true;
    }
    if (done) return true;
    bool converts = g->half_a || g->stored_b.at;

    if (!converts) by_blas(g);
    for (size_t i = 0; converts && i < g->p.rows; i += SIDE)
        for (size_t j = 0; j < g->p.columns; j += SIDE)
            by_converting(g, i, j);
    return way == TALLY_BLAS;
}

void tally_tile_subtract(tally_product p, size_t stride, const double *a,
                         const double *b, double *c)
{
    const int rows = (int)p.rows, inner = (int)p.inner, n = (int)stride;
    SCOPED_BLAS_CALL;

    if (a == b)
        cblas_dsyrk(CblasRowMajor, CblasLower, CblasNoTrans, rows, inner, -1, a, n, 1,
                    c, n);
    else
        cblas_dgemm(CblasRowMajor, CblasNoTrans, CblasTrans, rows, (int)p.columns,
                    inner, -1, a, n, b, n, 1, c, n);
}

void tally_tile_multiply_lower(tally_product p, size_t stride, const double *l,
                               bool transposed, double *c)
{
    SCOPED_BLAS_CALL;

    cblas_dtrmm(CblasRowMajor, CblasRight, CblasLower,
                transposed ? CblasTrans : CblasNoTrans, CblasNonUnit, (int)p.rows,
                (int)p.columns, 1, l, (int)stride, c, (int)stride);
}

const char *tally_gemm_core(void)
{
    return openblas_get_corename();
}

bool tally_gemm_lags(void)
{
    return tally_isa_best() == TALLY_AVX512 && !tally_onednn_pays() && !is_wide();
}

bool tally_gemm_describe(char *text, size_t most)
{
    char version[32], onednn[64] = "";
    const char *blas = openblas_get_config(); /* "OpenBLAS 0.3.21 NO_LAPACKE ..." */
    int words = (int)strcspn(blas, " ");

    words += 1 + (int)strcspn(blas + words + 1, " ");
    tally_onednn_version(version, sizeof version);
    if (version[0])
        snprintf(onednn, sizeof onednn, ", oneDNN %s (%s)", version,
                 tally_onednn_pays()              ? "AVX-512"
                 : tally_isa_best() == TALLY_AVX2 ? "AVX2"
                                                  : "unused: no AVX2");
    int length =
        snprintf(text, most, "%.*s (%s)%s", words, blas, tally_gemm_core(), onednn);

    return length >= 0 && (size_t)length < most;
}
