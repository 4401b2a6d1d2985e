/* Every quantized type is as precise as its bits allow, has the same bytes on every instruction
 * set, and multiplies as its values do. */

#include "kernels/bits/half.h"
#include "kernels/gemm/gemm.h"
#include "kernels/quantized/quantized.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { BLOCK = TALLY_QUANTIZED_BLOCK };

#define EACH_TYPE(type)                                                                \
    for (tally_stored_type type = TALLY_STORED_QUANTIZED;                              \
         tally_quantized_members[(type)-TALLY_STORED_QUANTIZED]; (type)++)

/* Sums of three uniform values, which are nearly normal. */
static float *random_floats(size_t n)
{
    tally_real *u = random_reals(7, 3 * n);
    float *x = malloc(n * sizeof *x);

    for (size_t i = 0; i < n; i++)
        x[i] = (float)(u[3 * i] + u[3 * i + 1] + u[3 * i + 2]) / 64;
    free(u);
    return x;
}

static char *quantize(tally_stored_type type, const float *x, size_t n)
{
    char *bytes = malloc(tally_stored_bytes(type, n));

    tally_stored_quantized(type)->quantize(x, n / BLOCK, bytes);
    return bytes;
}

/* With b bits per value no code has a relative squared error below 4^-b on normal values. */
Test(quantized, the_error_is_near_the_bound_and_the_same_on_every_cpu)
{
    enum { N = 256 * BLOCK };

    float *x = random_floats(N);
    tally_real y[N];

    EACH_TYPE(type)
    {
        const size_t size = tally_stored_bytes(type, N);
        char *bytes = quantize(type, x, N);
        double error = 0, all = 0;

        tally_stored_read((tally_stored){bytes, type}, 0, 5, y);
        tally_stored_read((tally_stored){bytes, type}, 5, N - 5, y + 5);
        for (size_t i = 0; i < N; i++) {
            error += pow((double)y[i] - (double)x[i], 2);
            all += pow((double)x[i], 2);
        }
        cr_expect(error / all < 4 * pow(4, -8.0 * (double)size / N), "%g", error / all);
        for (tally_isa isa = TALLY_PORTABLE; isa <= tally_isa_best(); isa++) {
            tally_isa_use(isa);
            char *again = quantize(type, x, N);

            cr_expect(memcmp(bytes, again, size) == 0, "%s", tally_isa_name(isa));
            free(again);
        }
        free(bytes);
    }
    free(x);
}

Test(quantized, zeros_stay_and_what_does_not_fit_is_not_finite)
{
    const float peaks[] = {0, 1e-30f, 1e6f, INFINITY, NAN};

    EACH_TYPE(type)
    {
        for (size_t k = 0; k < sizeof peaks / sizeof *peaks; k++) {
            const float x[BLOCK] = {[3] = peaks[k]};
            char *bytes = quantize(type, x, BLOCK);
            tally_real y;

            tally_stored_read((tally_stored){bytes, type}, 3, 1, &y);
            cr_expect(k < 2 ? !(fabs((double)y) > 0) && isfinite(y) : !isfinite(y),
                      "%zu", k);
            free(bytes);
        }
    }
}

static void check_product(tally_stored_type type, tally_turn turn, tally_product p)
{
    const size_t width = turn == TALLY_NT ? p.inner : p.columns;
    const size_t stride = tally_stored_stride(type, width),
                 n = p.inner * p.columns / width * stride;
    float *x = random_floats(n);
    char *bytes = quantize(type, x, n);
    tally_real *a = random_reals(1, p.rows * p.inner), *b = random_reals(2, n);
    tally_real *c = random_reals(3, p.rows * p.columns),
               *wanted = random_reals(3, p.rows * p.columns);
    tally_gemm g = tally_gemm_of(turn, p, a, b, wanted);

    tally_stored_read((tally_stored){bytes, type}, 0, n, b);
    g.row_b = stride;
    g.add = p.rows % 2;
    tally_gemm_by(TALLY_BLAS, &g);
    g.stored_b = (tally_stored){bytes, type};
    g.b = NULL;
    g.c = c;
    tally_gemm_share(&g);
    for (size_t i = 0; i < p.rows * p.columns; i++)
        if (!(fabs((double)(c[i] - wanted[i])) < 1e-5))
            cr_fatal("type %d, turn %d, %zu rows: value %zu", type, turn, p.rows, i);
    free(x), free(bytes), free(a), free(b), free(c), free(wanted);
}

/* The sizes end inside blocks, and exceed those of the kernels' tiles and blocks. */
Test(quantized, a_quantized_matrix_multiplies_as_its_values_do)
{
    static const tally_product products[] = {
        {1,  530, 555},
        {1,  530, 576},
        {4,  37,  9  },
        {13, 70,  790},
        {50, 601, 40 }
    };

    tally_gemm_threads(3);
    EACH_TYPE(type)
    {
        for (size_t i = 0; i < 2 * sizeof products / sizeof *products; i++)
            check_product(type, i % 2 ? TALLY_NN : TALLY_NT, products[i / 2]);
    }
}

/* The value i of a block, by the formula of its type. */
static float value_of(const char *name, const uint8_t *block, size_t i)
{
    uint16_t half;

    memcpy(&half, block, sizeof half);
    const float scale = tally_fp16_to_float(half);

    if (strcmp(name, "q8") == 0)
        return scale * (1.0f / 127) * (float)(int8_t)block[2 + i];
    const size_t byte = i / 16 * 8 + i % 4 * 2 + i / 8 % 2;
    const int q = (block[2 + byte] >> (i & 4) & 15) - 8;

    return scale / 128 * (float)(q * (8 + abs(q)));
}

Test(quantized, every_scale_gives_the_values_of_the_formula_on_every_cpu)
{
    EACH_TYPE(type)
    {
        for (tally_isa isa = TALLY_PORTABLE; isa <= tally_isa_best(); isa++) {
            tally_isa_use(isa);
            const tally_quantized_ops *ops = tally_stored_quantized(type);
            uint16_t block[1 + BLOCK / 2];
            float x[BLOCK];

            for (size_t scale = 0; scale <= UINT16_MAX; scale++) {
                block[0] = (uint16_t)scale;
                for (size_t i = 1; i <= BLOCK / 2; i++)
                    block[i] = (uint16_t)((scale + 7919 * i) * 40503);
                ops->dequantize(block, 1, x);
                for (size_t i = 0; i < BLOCK; i++) {
                    const float y =
                        value_of(ops->about.name, (const uint8_t *)block, i);

                    if (isnan(y) ? !isnan(x[i])
                                 : tally_float_bits(x[i]) != tally_float_bits(y))
                        cr_fatal("%s, %s: scale %zu, value %zu", ops->about.name,
                                 tally_isa_name(isa), scale, i);
                }
            }
        }
    }
}

Test(quantized, a_dot_product_is_that_of_the_values_on_every_cpu)
{
    enum { N = 19 * BLOCK };

    float *x = random_floats(N);
    tally_real *a = random_reals(1, N), y[N];

    EACH_TYPE(type)
    {
        char *bytes = quantize(type, x, N);
        double wanted = 0;

        tally_stored_read((tally_stored){bytes, type}, 0, N, y);
        for (size_t i = 0; i < N; i++)
            wanted += (double)a[i] * (double)y[i];
        for (tally_isa isa = TALLY_PORTABLE; isa <= tally_isa_best(); isa++) {
            tally_isa_use(isa);
            const float dot = tally_stored_quantized(type)->dot(a, bytes, N / BLOCK);

            cr_expect(fabs((double)dot - wanted) < 1e-6, "%s", tally_isa_name(isa));
        }
        free(bytes);
    }
    free(x), free(a);
}
