#include "kernels/gemm/packed/packed.h"

#include "kernels/bits/half.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK = 768, GAP = 3 /* between the rows of every matrix */ };

/* Edges of tiles, strips and blocks in each dimension. */
static const tally_product shapes[] = {
    {1,    1,   1   },
    {3,    41,  29  },
    {13,   16,  768 },
    {14,   131, 50  },
    {197,  33,  17  },
    {7,    70,  1601},
    {1035, 3,   32  },
};

enum { SHAPES = sizeof shapes / sizeof *shapes };

/* A multiplication whose matrices end where their allocations do. */
typedef struct problem {
    tally_gemm g;
    tally_real *a, *b;
    size_t count_a, count_b, count_c;
} problem;

static size_t extent(size_t rows, size_t columns)
{
    return (rows - 1) * (columns + GAP) + columns;
}

static problem problem_of(tally_turn turn, tally_product p, bool add)
{
    problem x = {tally_gemm_of(turn, p, NULL, NULL, NULL)};

    x.count_a = extent(turn == TALLY_TN ? p.inner : p.rows, x.g.row_a);
    x.count_b = extent(turn == TALLY_NT ? p.columns : p.inner, x.g.row_b);
    x.count_c = extent(p.rows, p.columns);
    x.g.a = x.a = random_reals(1, x.count_a);
    x.g.b = x.b = random_reals(2, x.count_b);
    x.g.c = random_reals(3, x.count_c);
    x.g.row_a += GAP, x.g.row_b += GAP, x.g.row_c += GAP;
    x.g.add = add;
    return x;
}

static void problem_close(problem *x)
{
    free(x->a);
    free(x->b);
    free(x->g.c);
}

static tally_real *at_a(const problem *x, size_t i, size_t k)
{
    return x->a + (x->g.turn == TALLY_TN ? k * x->g.row_a + i : i * x->g.row_a + k);
}

static tally_real *at_b(const problem *x, size_t j, size_t k)
{
    return x->b + (x->g.turn == TALLY_NT ? j * x->g.row_b + k : k * x->g.row_b + j);
}

static tally_real *copy_of_c(const problem *x)
{
    return memcpy(malloc(x->count_c * sizeof *x->g.c), x->g.c,
                  x->count_c * sizeof *x->g.c);
}

static double *exact_product(const problem *x)
{
    double *c = calloc(x->count_c, sizeof *c);

    for (size_t n = 0; n < x->count_c; n++) {
        size_t i = n / x->g.row_c, j = n % x->g.row_c;

        if (x->g.add || j >= x->g.p.columns) c[n] = (double)x->g.c[n];
        for (size_t k = 0; j < x->g.p.columns && k < x->g.p.inner; k++)
            c[n] += (double)*at_a(x, i, k) * (double)*at_b(x, j, k);
    }
    return c;
}

/* ---- the definition of int16, one value at a time ---- */

/* Squares are summed in 16 lanes, or in 2 if the values are strided. */
static float quantize(const tally_real *x, size_t stride, size_t n, int64_t *q)
{
    size_t lanes = stride == 1 ? 16 : 2;
    float sum[16] = {0};

    for (size_t k = 0; k < n; k++) {
        float square = (float)x[k * stride] * (float)x[k * stride];

        sum[k % lanes] += square;
    }
    for (size_t half = lanes / 2; half > 0; half /= 2)
        for (size_t k = 0; k < half; k++)
            sum[k] += sum[k + half];
    float scale = sqrtf(sum[0] + 0x1p-116f) * (1.0f / 32700);

    for (size_t k = 0; k < n; k++) {
        q[k] = llrintf((float)x[k * stride] * (1 / scale));
        if (llabs(q[k]) > INT16_MAX) cr_fatal("a value overflows");
    }
    return scale;
}

static void define_block(const problem *x, size_t first, size_t n, tally_real *c)
{
    const tally_gemm *g = &x->g;
    int64_t qa[BLOCK], qb[BLOCK];

    for (size_t i = 0; i < g->p.rows; i++) {
        float sa =
            quantize(at_a(x, i, first), g->turn == TALLY_TN ? g->row_a : 1, n, qa);

        for (size_t j = 0; j < g->p.columns; j++) {
            float sb =
                quantize(at_b(x, j, first), g->turn == TALLY_NT ? 1 : g->row_b, n, qb);
            tally_real *to = c + i * g->row_c + j;
            int64_t sum = 0;

            for (size_t k = 0; k < n; k++)
                sum += qa[k] * qb[k];
            float value = (float)sum * sa * sb;

            *to = g->add || first > 0 ? *to + (tally_real)value : (tally_real)value;
        }
    }
}

static void expect_defined_bits(const problem *x)
{
    size_t inner = x->g.p.inner, blocks = (inner + BLOCK - 1) / BLOCK;
    size_t depth = ((inner + blocks - 1) / blocks + 15) / 16 * 16;
    tally_real *want = copy_of_c(x);
    const tally_packed_kernel *kernel;

    for (size_t k = 0; k < inner; k += depth)
        define_block(x, k, inner - k < depth ? inner - k : depth, want);
    for (size_t i = 0; (kernel = tally_packed_int16(i)); i++) {
        tally_gemm g = x->g;

        g.c = copy_of_c(x);
        cr_assert(tally_packed_multiply(kernel, &g));
        cr_expect(memcmp(g.c, want, x->count_c * sizeof *want) == 0,
                  "%s, turn %d, %zu x %zu x %zu", tally_packed_name(kernel),
                  (int)g.turn, g.p.rows, g.p.columns, inner);
        free(g.c);
    }
    free(want);
}

Test(packed, every_int16_kernel_gives_the_defined_bits)
{
    for (size_t n = 0; n < 3 * SHAPES; n++) {
        problem x = problem_of((tally_turn)(n % 3), shapes[n / 3], n % 2);

        expect_defined_bits(&x);
        problem_close(&x);
    }
}

/* Equal values give the largest sum, a single value the largest integer; the squares of
 * the smallest underflow. */
Test(packed, int16_overflows_for_no_values)
{
    static const double sizes[] = {1, -3e17, 1e-18, 2e-21, 1e-23, 1e-42, 0};

    for (size_t n = 0; n < 3 * sizeof sizes / sizeof *sizes; n++) {
        problem x =
            problem_of((tally_turn)(n % 3), (tally_product){2, 2, BLOCK}, false);

        for (size_t k = 0; k < BLOCK; k++) {
            *at_a(&x, 0, k) = (tally_real)sizes[n / 3];
            *at_a(&x, 1, k) = (tally_real)(k == 5 ? sizes[n / 3] : 0);
            *at_b(&x, 0, k) = -1;
            *at_b(&x, 1, k) = (tally_real)(k == 5);
        }
        expect_defined_bits(&x);
        problem_close(&x);
    }
}

/* The last kernel is the portable one, which the tests above hold to the definition. */
static void expect_portable_bits(const problem *x)
{
    tally_gemm want = x->g;
    size_t last = 0;

    while (tally_packed_int16(last + 1))
        last++;
    want.c = copy_of_c(x);
    cr_assert(tally_packed_multiply(tally_packed_int16(last), &want));
    for (size_t i = 0; i < last; i++) {
        tally_gemm g = x->g;

        g.c = copy_of_c(x);
        cr_assert(tally_packed_multiply(tally_packed_int16(i), &g));
        expect_same_bits(tally_packed_name(tally_packed_int16(i)), g.c, want.c,
                         x->count_c);
        free(g.c);
    }
    free(want.c);
}

Test(packed, strassen_is_exact_at_edges_and_with_a_bias)
{
    static const tally_product large[] = {
        {125, 70,  200},
        {120, 161, 790},
        {870, 64,  192}
    };

    for (size_t n = 0; n < 9; n++) {
        problem x = problem_of((tally_turn)(n % 3), large[n / 3], n % 2);

        x.g.bias = n % 4 == 0 ? x.b : NULL;
        expect_portable_bits(&x);
        problem_close(&x);
    }
}

/* Two outliers at the same place of two quarters overflow their sum or their difference. */
Test(packed, strassen_is_exact_with_outliers)
{
    for (size_t n = 0; n < 64; n++) {
        const size_t quarters[] = {n % 4, n / 4 % 4};

        if (quarters[0] >= quarters[1]) continue;
        problem x = problem_of(TALLY_NT, (tally_product){120, 64, 192}, false);

        for (size_t i = 0; i < 2; i++) {
            const size_t line = quarters[i] / 2, k = 95 + quarters[i] % 2 * 96;

            *(n & 32 ? at_a(&x, 17 + 6 * line, k) : at_b(&x, 47 + 16 * line, k)) =
                i && (n & 16) ? -1000 : 1000;
        }
        expect_portable_bits(&x);
        problem_close(&x);
    }
}

/* Equal values give the largest products of quarters. */
Test(packed, strassen_is_exact_with_equal_values)
{
    problem x = problem_of(TALLY_NT, (tally_product){120, 64, 192}, false);

    for (size_t n = 0; n < x.count_a; n++)
        x.a[n] = x.b[n % x.count_b] = 1;
    expect_portable_bits(&x);
    problem_close(&x);
}

/* Rounding adds to each operand a relative error of sqrt(768 / 12) / 32700 = 2.4e-4, and
 * so 3.5e-4 to the result, whatever the magnitudes of rows and columns. */
Test(packed, int16_has_the_error_of_12_bits_at_any_scale)
{
    for (int turn = TALLY_NT; turn <= TALLY_TN; turn++) {
        problem x =
            problem_of((tally_turn)turn, (tally_product){25, 400, BLOCK}, false);

        for (size_t i = 0; i < x.g.p.rows; i++)
            for (size_t k = 0; k < BLOCK; k++)
                *at_a(&x, i, k) *= (tally_real)pow(10, (double)i - 14);
        double *want = exact_product(&x);

        cr_assert(tally_gemm_by(TALLY_INT16, &x.g));
        for (size_t i = 0; i < x.g.p.rows; i++) {
            double error = 0, norm = 0;

            for (size_t n = i * x.g.row_c; n < i * x.g.row_c + x.g.p.columns; n++) {
                error += pow((double)x.g.c[n] - want[n], 2);
                norm += want[n] * want[n];
            }
            cr_expect(sqrt(error / norm) < 4.5e-4, "row %zu: %g", i,
                      sqrt(error / norm));
        }
        free(want);
        problem_close(&x);
    }
}

Test(packed, int16_spreads_what_is_not_finite_to_its_row_and_column)
{
    for (int turn = TALLY_NT; turn <= TALLY_TN; turn++) {
        problem x = problem_of((tally_turn)turn, (tally_product){20, 40, 900}, false);

        *at_a(&x, 3, 899) = (tally_real)NAN;
        *at_a(&x, 19, 0) = (tally_real)1e30;
        *at_b(&x, 17, 450) = -(tally_real)INFINITY;
        cr_assert(tally_gemm_by(TALLY_INT16, &x.g));
        for (size_t i = 0; i < 20; i++)
            for (size_t j = 0; j < 40; j++)
                cr_assert(eq(int, isnan(x.g.c[i * x.g.row_c + j]) != 0,
                             i == 3 || i == 19 || j == 17));
        problem_close(&x);
    }
}

/* The last two shapes stay in float. */
Test(packed, int16_has_the_same_bits_on_any_number_of_threads)
{
    static const tally_product large[] = {
        {301, 339, 800},
        {20,  700, 500},
        {900, 10,  600}
    };

    for (size_t n = 0; n < 9; n++) {
        problem x = problem_of((tally_turn)(n % 3), large[n / 3], false);

        x.g.int16 = true;
        tally_gemm g = x.g;

        g.c = copy_of_c(&x);
        for (size_t threads = 1; threads <= 6; threads++) {
            tally_gemm_threads(threads);
            tally_gemm_share(threads == 1 ? &x.g : &g);
            cr_expect(threads == 1 || memcmp(g.c, x.g.c, x.count_c * sizeof *g.c) == 0,
                      "case %zu, %zu threads", n, threads);
        }
        free(g.c);
        problem_close(&x);
    }
}

/* Blocks have up to 1056 rows, 384 words and, with few words, 512 columns.  A full one
 * that overran its buffer would spoil the next, where no sanitizer sees it.  Terms are at
 * most 1, so int16 is off by about 3.5e-4 sqrt(inner) / 3. */
Test(packed, full_blocks_and_their_remainders_agree_with_blas)
{
    static const tally_product full[] = {
        {2112, 130,  384},
        {1057, 513,  16 },
        {49,   1024, 96 },
        {49,   1024, 192},
        {97,   256,  385},
        {1056, 130,  768},
        {2048, 130,  384},
    };

    for (size_t n = 0; n < 3 * sizeof full / sizeof *full; n++) {
        problem x = problem_of((tally_turn)(n % 3), full[n / 3], false);
        tally_gemm blas = x.g;

        blas.c = copy_of_c(&x);
        tally_gemm_by(TALLY_BLAS, &blas);
        for (int int16 = 0; int16 < 2; int16++) {
            double error = 0;

            tally_gemm_by(int16 ? TALLY_INT16 : TALLY_PACKED, &x.g);
            for (size_t i = 0; i < x.g.p.rows; i++)
                for (size_t j = i * x.g.row_c; j < i * x.g.row_c + x.g.p.columns; j++) {
                    const double off = fabs((double)(x.g.c[j] - blas.c[j]));

                    if (off > error || isnan(off)) error = off;
                }
            cr_expect(error < (int16 ? 0.03 : 3e-4), "case %zu, int16 %d: %g", n, int16,
                      error);
        }
        free(blas.c);
        problem_close(&x);
    }
}

Test(packed, small_shapes_stay_in_float)
{
    cr_expect(tally_gemm_int16_pays((tally_product){128, 512, 784}));
    cr_expect(not(tally_gemm_int16_pays((tally_product){128, 10, 512})));
    cr_expect(not(tally_gemm_int16_pays((tally_product){1, 4096, 4096})));
    cr_expect(not(tally_gemm_int16_pays((tally_product){512, 576, 8})));
    cr_expect(not(tally_gemm_int16_pays((tally_product){0, 512, 512})));
}

/* ---- a stored b ---- */

/* Stores b at an odd address, and rounds x->b alike.  Returns what to free. */
static char *store_b(problem *x, tally_stored_type type)
{
    size_t size = tally_stored_size(type);
    char *bytes = malloc(1 + x->count_b * size);

    for (size_t n = 0; n < x->count_b; n++) {
        float v = (float)x->b[n];
        uint16_t half = type == TALLY_STORED_F16 ? tally_fp16_from_float(v)
                                                 : tally_bf16_from_float(v);
        double wide = (double)v;

        if (type == TALLY_STORED_F16) v = tally_fp16_to_float(half);
        if (type == TALLY_STORED_BF16) v = tally_bf16_to_float(half);
        memcpy(bytes + 1 + n * size,
               size == 2   ? (void *)&half
               : size == 4 ? (void *)&v
                           : (void *)&wide,
               size);
        x->b[n] = (tally_real)v;
    }
    x->g.stored_b = (tally_stored){bytes + 1, type};
    x->g.b = NULL;
    return bytes;
}

/* Factors are at most 1 and of random sign: k roundings of partial sums, which stay
 * below 4 sqrt(k), add up to less than 4 k epsilons. */
Test(packed, a_stored_b_of_any_type_is_read_in_place)
{
    static const tally_way ways[] = {TALLY_PACKED, TALLY_DOTS, TALLY_BLAS};

    for (size_t n = 0; n < 12 * SHAPES; n++) {
        problem x =
            problem_of((tally_turn)(n % 3), shapes[n / 12], n / 3 % 2 == n / 12 % 2);
        char *bytes = store_b(&x, (tally_stored_type)(n / 3 % 4));
        double *want = exact_product(&x);

        for (size_t w = 0; w <= 3; w++) {
            tally_gemm g = x.g;

            g.c = copy_of_c(&x);
            tally_gemm_threads(1 + n % 5);
            if (w < 3)
                tally_gemm_by(ways[w], &g);
            else
                tally_gemm_share(&g);
            expect_near("c", g.c, want, x.count_c,
                        4 * (double)g.p.inner * REAL_EPSILON);
            free(g.c);
        }
        if (n / 12 < 4) expect_defined_bits(&x);
        free(want);
        free(bytes);
        problem_close(&x);
    }
}

/* What a CPU with bf16 instructions falls back to.  The tolerance is the one above. */
Test(packed, two_bf16_operands_are_read_in_place)
{
    for (int turn = TALLY_NT; turn <= TALLY_TN; turn++) {
        problem x = problem_of((tally_turn)turn, (tally_product){100, 101, 99}, true);
        uint16_t *a = malloc(x.count_a * sizeof *a), *b = malloc(x.count_b * sizeof *b);

        for (size_t n = 0; n < x.count_a; n++)
            x.a[n] = tally_bf16_to_float(a[n] = tally_bf16_from_float((float)x.a[n]));
        for (size_t n = 0; n < x.count_b; n++)
            x.b[n] = tally_bf16_to_float(b[n] = tally_bf16_from_float((float)x.b[n]));
        double *want = exact_product(&x);

        x.g.half_a = a, x.g.half_b = b;
        x.g.a = x.g.b = NULL;
        tally_gemm_threads(2);
        tally_gemm_share(&x.g);
        expect_near("c", x.g.c, want, x.count_c, 4 * 99 * (double)FLT_EPSILON);
        free(want);
        free(a);
        free(b);
        problem_close(&x);
    }
}
