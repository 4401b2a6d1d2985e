#include "kernels/gemm/bf16.h"

#include "base/scalar.h"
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

/* a and b are values that bf16 can hold. */
typedef void multiplication(tally_turn turn, tally_product p, const tally_real *a,
                            const tally_real *b, bool add, tally_real *c);

/* Products of bf16 numbers are exact in float, so only the sums round: see gemm.c. */
static void check(tally_turn turn, tally_product p, bool add, multiplication *multiply)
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
    for (size_t i = 0; i < p.rows * p.inner; i++)
        a[i] = (tally_real)value_of(u, i);
    for (size_t i = 0; i < p.columns * p.inner; i++)
        b[i] = (tally_real)value_of(v, i);
    for (size_t i = 0; i < p.rows; i++)
        for (size_t j = 0; j < p.columns; j++) {
            double *sum = &want[i * p.columns + j];

            if (add) *sum = (double)c[i * p.columns + j];
            for (size_t k = 0; k < p.inner; k++)
                *sum +=
                    (double)a[turn == TALLY_TN ? k * p.rows + i : i * p.inner + k] *
                    (double)b[turn == TALLY_NT ? j * p.inner + k : k * p.columns + j];
            if (!add) c[i * p.columns + j] = (tally_real)NAN;
        }
    if (multiply)
        multiply(turn, p, a, b, add, c);
    else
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
            check((tally_turn)turn, shapes[i], false, NULL);
            check((tally_turn)turn, shapes[i], true, NULL);
        }
}

/* ---- a packed b ---- */

/* Packing must overwrite these NaNs, also in the padding. */
static void *poisoned(size_t bytes)
{
    return memset(malloc(bytes), 0xff, bytes);
}

static void by_packing(tally_turn turn, tally_product p, const tally_real *a,
                       const tally_real *b, bool add, tally_real *c)
{
    void *u = malloc(p.rows * p.inner * sizeof *a);
    void *v = poisoned(tally_bf16_packed_bytes(p));
    tally_gemm g = tally_bf16_packed_gemm_of(turn, p, u, v, c);

    tally_bf16_round(a, p.rows * p.inner, u);
    tally_bf16_pack(turn, (tally_product){0, p.columns, p.inner}, b, v);
    g.add = add;
    tally_gemm_share(&g);
    free(u);
    free(v);
}

static const tally_bf16_loops *const tables[] = TALLY_EACH_ISA(&tally_bf16_table);

static uint16_t *panels_of(const tally_bf16_loops *loops, tally_turn turn,
                           tally_product p, const tally_real *b)
{
    const size_t inner = tally_round_up(p.inner, 32);
    uint16_t *to = poisoned(tally_round_up(p.columns, 64) * inner * sizeof *to);

    for (size_t j = 0; j < p.columns; j += 64)
        loops->pack(turn, (tally_product){0, tally_min(64, p.columns - j), p.inner},
                    b + j * (turn == TALLY_NT ? p.inner : 1),
                    turn == TALLY_NT ? p.inner : p.columns, to + j * inner);
    return to;
}

/* Panels on any CPU: without native bf16 this runs the fallback. */
static void by_panels(tally_turn turn, tally_product p, const tally_real *a,
                      const tally_real *b, bool add, tally_real *c)
{
    uint16_t *u = malloc(p.rows * p.inner * sizeof *u);
    uint16_t *v = panels_of(&tally_bf16_table, turn, p, b);
    tally_gemm g = tally_gemm_of(TALLY_NT, p, NULL, NULL, c);

    tally_bf16_table.to_bf16(a, p.rows * p.inner, u);
    g.half_a = u;
    g.half_b = v;
    g.row_b = tally_round_up(p.inner, 32);
    g.panels = true;
    g.add = add;
    tally_gemm_share(&g);
    free(u);
    free(v);
}

/* Two threads split the columns of the fifth shape, and the rows of the sixth. */
static const tally_product packed_shapes[] = {
    {1,   1,   1  },
    {3,   5,   7  },
    {17,  64,  32 },
    {2,   130, 531},
    {5,   650, 210},
    {260, 65,  63 },
};

Test(bf16, a_packed_b_gives_the_same_products_on_any_number_of_threads)
{
    for (size_t i = 0; i < sizeof packed_shapes / sizeof *packed_shapes; i++)
        for (size_t k = 0; k < 4; k++) {
            const tally_turn turn = k % 2 ? TALLY_NN : TALLY_NT;

            tally_gemm_threads(1 + k / 2);
            check(turn, packed_shapes[i], k % 2, by_packing);
            check(turn, packed_shapes[i], !(k % 2), by_panels);
        }
}

/* The judge is the definition of oneDNN's BA16a64b2a, where a is the inner index. */
static void check_panels(const tally_bf16_loops *loops, tally_turn turn,
                         tally_product p)
{
    tally_real *b = random_reals(2, p.columns * p.inner);
    uint16_t *got = panels_of(loops, turn, p, b);
    const size_t blocks = tally_divide_up(p.inner, 32);
    size_t wrong = 0;

    for (size_t i = 0; i < tally_divide_up(p.columns, 64) * blocks * 2048; i++) {
        const size_t j = i / 2048 / blocks * 64 + i / 2 % 64;
        const size_t k = i / 2048 % blocks * 32 + i / 128 % 16 * 2 + i % 2;
        uint16_t want = 0;

        if (j < p.columns && k < p.inner)
            tally_bf16_table.to_bf16(
                b + (turn == TALLY_NT ? j * p.inner + k : k * p.columns + j), 1, &want);
        wrong += got[i] != want;
    }
    cr_expect(wrong == 0, "turn %d, %zu x %zu: %zu values", (int)turn, p.columns,
              p.inner, wrong);
    free(b);
    free(got);
}

Test(bf16, every_instruction_set_packs_the_format_of_onednn)
{
    for (size_t isa = 0; isa <= tally_isa_best(); isa++)
        for (size_t i = 0; i < sizeof packed_shapes / sizeof *packed_shapes; i++) {
            check_panels(tables[isa], TALLY_NT, packed_shapes[i]);
            check_panels(tables[isa], TALLY_NN, packed_shapes[i]);
        }
}
