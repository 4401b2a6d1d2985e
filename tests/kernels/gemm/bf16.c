#include "kernels/gemm/bf16.h"

#include "kernels/machine/isa.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Value i of what tally_bf16_round wrote. */
static double value_of(const void *halves, size_t i)
{
    uint16_t half;
    uint32_t u;
    float x;
    tally_real whole;

    if (tally_bf16_size() != sizeof half) {
        memcpy(&whole, (const char *)halves + i * sizeof whole, sizeof whole);
        return (double)whole;
    }
    memcpy(&half, (const char *)halves + i * sizeof half, sizeof half);
    u = (uint32_t)half << 16;
    memcpy(&x, &u, sizeof x);
    return (double)x;
}

/* 8 bits of precision; ties go to even. */
static const double rounds[][2] = {
    {0,                 0                },
    {1,                 1                },
    {-1.00390625,       -1               }, /* 1 + 2^-8: half way */
    {1.01171875,        1.015625         }, /* 1 + 3 2^-8: half way */
    {1.005859375,       1.0078125        },
    {3.38953138925e+38, 3.38953138925e+38}, /* the largest */
    {INFINITY,          INFINITY         },
    {-INFINITY,         -INFINITY        },
};

Test(bf16, rounds_to_the_nearest_with_ties_to_even)
{
    enum { COUNT = sizeof rounds / sizeof *rounds };

    tally_real x[COUNT + 1], to[COUNT + 1];

    for (size_t i = 0; i < COUNT; i++)
        x[i] = (tally_real)rounds[i][0];
    x[COUNT] = (tally_real)NAN;
    tally_bf16_round(x, COUNT + 1, to);
    for (size_t i = 0; i < COUNT; i++)
        cr_assert(eq(flt, (float)value_of(to, i), (float)rounds[i][1]), "%g became %g",
                  rounds[i][0], value_of(to, i));
    cr_assert(isnan(value_of(to, COUNT)));
}

/* Products of bf16 numbers are exact in float, so only the sums round: see gemm.c. */
static void check(tally_turn turn, tally_product p, bool add)
{
    tally_real *a = random_reals(1, p.rows * p.inner), *c;
    tally_real *b = random_reals(2, p.columns * p.inner);
    double *want = calloc(p.rows * p.columns, sizeof *want), k1 = (double)p.inner + 1;
    char what[96];

    c = random_reals(3, p.rows * p.columns);
    void *u = malloc(p.rows * p.inner * sizeof *a);
    void *v = malloc(p.columns * p.inner * sizeof *b);

    tally_bf16_round(a, p.rows * p.inner, u);
    tally_bf16_round(b, p.columns * p.inner, v);
    for (size_t i = 0; i < p.rows; i++)
        for (size_t j = 0; j < p.columns; j++) {
            double *sum = &want[i * p.columns + j];

            if (add) *sum = (double)c[i * p.columns + j];
            for (size_t k = 0; k < p.inner; k++)
                *sum +=
                    value_of(u, turn == TALLY_TN ? k * p.rows + i : i * p.inner + k) *
                    value_of(v, turn == TALLY_NT ? j * p.inner + k : k * p.columns + j);
            if (!add) c[i * p.columns + j] = (tally_real)NAN;
        }
    tally_bf16_gemm(turn, p, u, v, add, c);
    snprintf(what, sizeof what, "turn %d, %zu x %zu x %zu, c", (int)turn, p.rows,
             p.columns, p.inner);
    expect_near(what, c, want, p.rows * p.columns, k1 * k1 * REAL_EPSILON);
    free(a);
    free(b);
    free(c);
    free(u);
    free(v);
    free(want);
}

Test(bf16, products_are_those_of_the_rounded_numbers)
{
    static const tally_product shapes[] = {
        {1,   1,  1  },
        {3,   5,  7  },
        {16,  10, 33 },
        {128, 70, 100}
    };

    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++)
        for (int turn = TALLY_NT; turn <= TALLY_TN; turn++) {
            check((tally_turn)turn, shapes[i], false);
            check((tally_turn)turn, shapes[i], true);
        }
}
