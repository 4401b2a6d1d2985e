#include "kernels/conv/conv.h"

#include "kernels/conv/lowered.h"
#include "kernels/conv/winograd.h"
#include "kernels/gemm/bf16.h"
#include "kernels/gemm/gemm.h"
#include "kernels/machine/isa.h"
#include "kernels/machine/reproducible.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A convolution of `count` images, and its arrays. */
typedef struct example {
    tally_conv c;
    size_t count, in, out, weights;
    tally_real *x, *w, *bias, *dy, *workspace;
    double *y, *dx, *dw, *dbias; /* computed from the definition */
} example;

/* Adds the term of one tap to y and to all derivatives. */
static void add_tap(const example *e, size_t place, size_t tap)
{
    const tally_conv *c = &e->c;
    size_t width = tally_sliding_out(&c->x, 1), height = tally_sliding_out(&c->x, 0);
    size_t channels = c->x.channels / c->groups, outs = c->out / c->groups;
    size_t taps = c->x.size[0] * c->x.size[1], image = place / (width * height);
    size_t row = place / width % height * c->x.stride[0] +
                 tap / c->x.size[1] * c->x.dilation[0] - c->x.pad[0];
    size_t column = place % width * c->x.stride[1] +
                    tap % c->x.size[1] * c->x.dilation[1] - c->x.pad[1];

    if (row >= c->x.in[0] || column >= c->x.in[1]) return;
    for (size_t o = 0; o < c->out; o++)
        for (size_t k = 0; k < channels; k++) {
            size_t w = (o * channels + k) * taps + tap, y = place * c->out + o;
            size_t x =
                ((image * c->x.in[0] + row) * c->x.in[1] + column) * c->x.channels +
                o / outs * channels + k;

            e->y[y] += (double)e->w[w] * (double)e->x[x];
            e->dx[x] += (double)e->w[w] * (double)e->dy[y];
            e->dw[w] += (double)e->x[x] * (double)e->dy[y];
        }
}

static example open_example(tally_conv c, size_t count)
{
    size_t places = count * tally_sliding_out(&c.x, 0) * tally_sliding_out(&c.x, 1);
    example e = {.c = c,
                 .count = count,
                 .in = count * c.x.in[0] * c.x.in[1] * c.x.channels,
                 .out = places * c.out,
                 .weights = c.out * tally_conv_fan_in(&c)};

    e.x = random_reals(1, e.in);
    e.w = random_reals(2, e.weights);
    e.bias = random_reals(3, c.out);
    e.dy = random_reals(4, e.out);
    e.workspace = calloc(tally_conv_workspace(&c), sizeof *e.workspace);
    e.y = calloc(e.out + 1, sizeof *e.y);
    e.dx = calloc(e.in + 1, sizeof *e.dx);
    e.dw = calloc(e.weights, sizeof *e.dw);
    e.dbias = calloc(c.out, sizeof *e.dbias);
    for (size_t i = 0; i < e.out; i++) {
        e.y[i] = (double)e.bias[i % c.out];
        e.dbias[i % c.out] += (double)e.dy[i];
    }
    for (size_t i = 0; i < places; i++)
        for (size_t k = 0; k < c.x.size[0] * c.x.size[1]; k++)
            add_tap(&e, i, k);
    return e;
}

static void close_example(example *e)
{
    void *owned[] = {e->x, e->w,  e->bias, e->dy,   e->workspace,
                     e->y, e->dx, e->dw,   e->dbias};

    for (size_t i = 0; i < sizeof owned / sizeof *owned; i++)
        free(owned[i]);
}

/* All factors are at most 1, so a sum of k products is off by at most (k + 1)^2
 * epsilons. */
static double bound(size_t terms)
{
    return ((double)terms + 1) * ((double)terms + 1) * REAL_EPSILON;
}

static tally_real *new_result(size_t n)
{
    tally_real *v = calloc(n + 1, sizeof *v);

    for (size_t i = 0; i < n; i++)
        v[i] = (tally_real)NAN;
    return v;
}

static void check(tally_conv c, size_t count)
{
    example e = open_example(c, count);
    tally_conv_batch b = {count, e.workspace};
    size_t fan_in = tally_conv_fan_in(&c);
    size_t fan_out = c.out * c.x.size[0] * c.x.size[1];
    tally_real *y = new_result(e.out), *dx = new_result(e.in);
    tally_real *dw = new_result(e.weights), *dbias = new_result(c.out);

    tally_conv_forward(&c, b, e.x, e.w, e.bias, y);
    expect_near("y", y, e.y, e.out, bound(fan_in + 1));
    tally_conv_data(&c, b, e.w, e.dy, dx);
    expect_near("dx", dx, e.dx, e.in, bound(fan_out));
    tally_conv_weights(&c, b, e.x, e.dy, dw, dbias);
    expect_near("dw", dw, e.dw, e.weights, bound(e.out / c.out));
    expect_near("dbias", dbias, e.dbias, c.out, bound(e.out / c.out));
    memset(dw, 0, e.weights * sizeof *dw);
    tally_conv_weights(&c, b, e.x, e.dy, dw, NULL);
    expect_near("dw alone", dw, e.dw, e.weights, bound(e.out / c.out));
    free(y);
    free(dx);
    free(dw);
    free(dbias);
    close_example(&e);
}

#define SQUARE(n)                                                                      \
    {                                                                                  \
        n, n                                                                           \
    }

Test(conv, is_the_sum_of_its_definition)
{
    check(
        (tally_conv){
            {SQUARE(9), 1, SQUARE(5), SQUARE(1), SQUARE(0), SQUARE(1)},
            16, 1
    },
        3);
    check(
        (tally_conv){
            {SQUARE(6), 16, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},
            32, 1
    },
        5);
    check(
        (tally_conv){
            {SQUARE(8), 3, SQUARE(3), SQUARE(2), SQUARE(1), SQUARE(1)},
            5, 1
    },
        2);
    check(
        (tally_conv){
            {SQUARE(4), 8, SQUARE(1), SQUARE(2), SQUARE(0), SQUARE(1)},
            16, 1
    },
        2);
}

Test(conv, takes_sizes_that_differ_by_axis)
{
    check(
        (tally_conv){
            {{7, 12}, 2, {1, 4}, {1, 3}, {0, 2}, {1, 2}},
            3, 1
    },
        4);
}

Test(conv, takes_groups_and_dilation)
{
    check(
        (tally_conv){
            {SQUARE(9), 6, SQUARE(3), SQUARE(1), SQUARE(2), SQUARE(2)},
            4, 2
    },
        2);
    check(
        (tally_conv){
            {SQUARE(7), 16, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},
            16, 16
    },
        2);
}

/* Windows skip some pixels and read others through several taps. */
Test(conv, takes_strides_beside_its_window_and_dilation)
{
    check(
        (tally_conv){
            {SQUARE(11), 17, SQUARE(2), SQUARE(3), SQUARE(1), SQUARE(2)},
            20, 1
    },
        3);
    check(
        (tally_conv){
            {{10, 9}, 4, {3, 5}, {2, 4}, {1, 3}, {3, 1}},
            6, 2
    },
        2);
    check(
        (tally_conv){
            {SQUARE(4), 2, SQUARE(1), SQUARE(7), SQUARE(0), SQUARE(1)},
            3, 1
    },
        2);
}

static size_t draw(uint64_t *seed, size_t least, size_t most)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return least + (*seed >> 33) % (most - least + 1);
}

/* Few channels, whose positions are fused, and many, which fill several panels. */
Test(conv, takes_any_shape)
{
    static const size_t widths[] = {1, 1, 2, 3, 6, 8, 16, 35};
    uint64_t seed = 1;

    for (int trial = 0; trial < 200; trial++) {
        tally_conv c = {.groups = 1 + (trial % 8 == 0)};

        c.x.channels = c.groups * widths[draw(&seed, 0, 7)];
        c.out = c.groups * widths[draw(&seed, 0, 7)];
        for (int i = 0; i < 2; i++) {
            c.x.size[i] = draw(&seed, 1, 5);
            c.x.stride[i] = draw(&seed, 1, trial % 2 ? 3 : 1);
            c.x.dilation[i] = draw(&seed, 1, trial % 5 ? 1 : 2);
            c.x.pad[i] = draw(&seed, 0, 2);
            c.x.in[i] = c.x.size[i] * c.x.dilation[i] + draw(&seed, 0, i ? 30 : 3);
        }
        check(c, 2);
    }
}

/* Transforms magnify rounding some tens of times; it still grows with the root of the terms. */
static void check_method(const tally_conv_method *loops, const example *e,
                         tally_conv_mode form)
{
    const tally_conv *c = &e->c;
    tally_conv_batch b = {e->count, new_result(loops->workspace(c)), form};
    tally_real *y = new_result(e->out), *dx = new_result(e->in),
               *dw = new_result(e->weights);
    const double unit = form == TALLY_CONV_INT16 ? 2e-3 : 100 * REAL_EPSILON;

    cr_assert(loops->workspace(c) > 0);
    loops->forward(c, b, e->x, e->w, e->bias, y);
    expect_near("y", y, e->y, e->out, unit * sqrt(9.0 * (double)c->x.channels));
    loops->data(c, b, e->w, e->dy, dx);
    expect_near("dx", dx, e->dx, e->in, unit * sqrt(9.0 * (double)c->out));
    loops->weights(c, b, e->x, e->dy, dw);
    expect_near("dw", dw, e->dw, e->weights,
                unit * sqrt((double)e->out / (double)c->out));
    free(y);
    free(dx);
    free(dw);
    free(b.workspace);
}

Test(conv, winograd_is_the_same_on_every_instruction_set)
{
    static const tally_conv_method *const tables[] =
        TALLY_EACH_ISA(&tally_winograd_loops);
    const tally_conv shapes[] = {
        {{SQUARE(7), 32, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)}, 48, 1},
        {{{10, 13}, 16, SQUARE(3), SQUARE(1), {0, 2}, SQUARE(1)},     16, 1}
    };
    const size_t counts[] = {0, 1, 7};

    for (size_t i = 0; i < 6; i++) {
        example e = open_example(shapes[i % 2], counts[i / 2]);

        for (int isa = 0; isa < TALLY_ISAS && isa <= (int)tally_isa_best(); isa++)
            check_method(tables[isa], &e, TALLY_CONV_PLAIN);
        close_example(&e);
    }
    tally_gemm_threads(3);
    check(shapes[0], 7);
}

Test(conv, winograd_takes_many_channels)
{
    static const tally_conv_method *const tables[] =
        TALLY_EACH_ISA(&tally_winograd_wide);
    const tally_conv c = {
        {{7, 8}, 144, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},
        128, 1
    };

    tally_gemm_threads(3);
    for (size_t count = 0; count <= 3; count += 3) {
        example e = open_example(c, count);

        for (int isa = 0; isa < TALLY_ISAS && isa <= (int)tally_isa_best(); isa++)
            check_method(tables[isa], &e, TALLY_CONV_PLAIN);
        close_example(&e);
    }
}

Test(conv, may_be_a_matrix_multiplication)
{
    const tally_conv shapes[] = {
        {{{5, 6}, 130, SQUARE(1), SQUARE(1), SQUARE(0), SQUARE(1)},     129, 1},
        {{SQUARE(7), 64, SQUARE(1), SQUARE(2), SQUARE(0), SQUARE(1)},   128, 1},
        {{{7, 8}, 64, SQUARE(3), SQUARE(2), SQUARE(1), SQUARE(1)},      128, 1},
        {{SQUARE(32), 3, SQUARE(16), SQUARE(16), SQUARE(0), SQUARE(1)}, 70,  1}
    };

    tally_gemm_threads(3);
    for (size_t i = 0; i < 8; i++) {
        example e = open_example(shapes[i % 4], i / 4 * 3);

        check_method(&tally_conv_lowered, &e, TALLY_CONV_PLAIN);
        check_method(&tally_conv_lowered, &e, TALLY_CONV_INT16);
        close_example(&e);
    }
}

Test(conv, takes_wide_images)
{
    check(
        (tally_conv){
            {{3, 900}, 9, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},
            2, 1
    },
        1);
}

Test(conv, an_empty_batch_has_zero_gradients)
{
    check(
        (tally_conv){
            {SQUARE(5), 2, SQUARE(3), SQUARE(1), SQUARE(0), SQUARE(1)},
            4, 1
    },
        0);
}

Test(conv, may_be_shared_by_threads)
{
    tally_gemm_threads(3);
    check(
        (tally_conv){
            {SQUARE(12), 16, SQUARE(5), SQUARE(1), SQUARE(0), SQUARE(1)},
            32, 1
    },
        7);
    check(
        (tally_conv){
            {SQUARE(24), 6, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},
            15, 3
    },
        11);
}

/* dw and then dbias, checked against the definition. */
static tally_real *gradients_on(size_t threads, const example *e)
{
    const double error = 100 * REAL_EPSILON * sqrt((double)e->out / (double)e->c.out);
    tally_real *dw = new_result(e->weights + e->c.out);

    tally_gemm_threads(threads);
    const tally_conv_batch b = {e->count, new_result(tally_conv_workspace(&e->c))};

    tally_conv_weights(&e->c, b, e->x, e->dy, dw, dw + e->weights);
    expect_near("dw", dw, e->dw, e->weights, error);
    expect_near("dbias", dw + e->weights, e->dbias, e->c.out, error);
    free(b.workspace);
    return dw;
}

/* Parts of several images, of bands of one image, and of Winograd's tiles. */
Test(conv, reproducible_gradients_do_not_depend_on_the_threads)
{
    const tally_conv shapes[] = {
        {{SQUARE(20), 3, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},  5,  1},
        {{SQUARE(70), 3, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)},  4,  1},
        {{SQUARE(20), 16, SQUARE(3), SQUARE(1), SQUARE(1), SQUARE(1)}, 16, 1}
    };
    const size_t counts[] = {23, 3, 9};

    tally_reproducible_begin();
    for (size_t i = 0; i < 3; i++) {
        example e = open_example(shapes[i], counts[i]);
        tally_real *alone = gradients_on(1, &e);

        for (size_t threads = 2; threads <= 5; threads++) {
            tally_real *shared = gradients_on(threads, &e);

            cr_assert_arr_eq(shared, alone, (e.weights + e.c.out) * sizeof *alone);
            free(shared);
        }
        free(alone);
        close_example(&e);
    }
    tally_reproducible_end();
}

/* For inputs that are already bf16 all modes agree, with even and odd `out`. */
Test(conv, bf16_modes_round_their_inputs)
{
    static const tally_conv_mode forms[] = {TALLY_CONV_PAIRED, TALLY_CONV_ROUNDED,
                                            TALLY_CONV_PLAIN};

    for (size_t out = 4; out <= 5; out++) {
        tally_conv c = {
            {{8, 7}, 6, SQUARE(3), {2, 1}, SQUARE(1), SQUARE(1)},
            out, 1
        };
        example e = open_example(c, 3);
        size_t count[] = {e.out, e.in, e.weights};
        tally_real *got[2][3];

        for (int i = 0; i < 3;
             i++) { /* rounded by the kernel the first time, then by the test */
            tally_conv_batch b = {3, e.workspace, forms[i]};
            tally_real **to = got[i > 0];

            for (int k = 0; k < 3; k++)
                to[k] = new_result(count[k]);
            tally_conv_forward(&c, b, e.x, e.w, NULL, to[0]);
            tally_conv_data(&c, b, e.w, e.dy, to[1]);
            tally_conv_weights(&c, b, e.x, e.dy, to[2], NULL);
            for (int k = 0; k < 3 && i > 0; k++) {
                for (size_t n = 0; n < count[k]; n++)
                    cr_assert_float_eq(to[k][n], got[0][k][n], 1e-4);
                free(to[k]);
            }
            tally_bf16_rounded(e.x, e.in, e.x);
            tally_bf16_rounded(e.w, e.weights, e.w);
            tally_bf16_rounded(e.dy, e.out, e.dy);
        }
        for (int k = 0; k < 3; k++)
            free(got[0][k]);
        close_example(&e);
    }
}

Test(conv, has_the_same_bits_every_time)
{
    tally_conv c = {
        {SQUARE(12), 16, SQUARE(5), SQUARE(1), SQUARE(0), SQUARE(1)},
        32, 1
    };
    example e = open_example(c, 7);
    tally_real *dw[] = {new_result(e.weights), new_result(e.weights)};

    for (int i = 0; i < 2; i++)
        tally_conv_weights(&c, (tally_conv_batch){7, e.workspace}, e.x, e.dy, dw[i],
                           NULL);
    expect_same_bits("dw", dw[1], dw[0], e.weights);
    free(dw[0]);
    free(dw[1]);
    close_example(&e);
}
