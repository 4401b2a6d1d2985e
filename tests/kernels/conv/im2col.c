#include "kernels/conv/im2col.h"

#include "support/arrays.h"
#include "support/expect.h"

#include <stdlib.h>

/* 3 rows of 4, two channels: value 100 row + 10 column + channel. */
static void fill(tally_real *x)
{
    for (size_t i = 0; i < 24; i++) {
        size_t row = i / 8, column = i / 2 % 4;

        x[i] = (tally_real)(100 * row + 10 * column + i % 2);
    }
}

static const tally_sliding small = {
    .in = {3, 4},
    .channels = 2,
    .size = {2, 2},
    .stride = {1, 2},
    .pad = {0, 1},
    .dilation = {1, 1}
};

Test(im2col, counts_the_output_positions)
{
    tally_sliding s = small;

    cr_expect_eq(tally_sliding_out(&s, 0), 2);
    cr_expect_eq(tally_sliding_out(&s, 1), 3);
    s.dilation[0] = 2;
    cr_expect_eq(tally_sliding_out(&s, 0), 1);
    s.dilation[0] = 3;
    cr_expect_eq(tally_sliding_out(&s, 0), 0, "a window of 4 rows in 3");
}

Test(im2col, patches_are_what_the_window_sees)
{
    tally_real x[24], p[3 * 4];
    const double want[] = {-1, 101, -1, 201, 111, 121, 211, 221, 131, -1, 231, -1};

    fill(x);
    tally_im2col(&small, (tally_span){1, 1}, (tally_span){1, 1}, -1, x, p);
    expect_near("patches", p, want, 12, 0);
}

/* <im2col(x), p> = <x, col2im(p)>, exactly, since the values are integers. */
Test(im2col, col2im_is_the_transpose)
{
    tally_sliding s = {
        .in = {7, 6},
        .channels = 3,
        .size = {3, 2},
        .stride = {2, 1},
        .pad = {2, 1},
        .dilation = {2, 3}
    };
    tally_span lines = {0, 2 * tally_sliding_out(&s, 0)}, channels = {0, 3};
    size_t n = 2 * 7 * 6 * 3, m = lines.count * tally_sliding_out(&s, 1) * 3 * 2 * 3;
    tally_real *x = calloc(n, sizeof *x), *back = calloc(n, sizeof *x);
    tally_real *p = calloc(m, sizeof *p), *seen = calloc(m, sizeof *p);
    double here = 0, there = 0;

    for (size_t i = 0; i < n; i++)
        x[i] = (tally_real)(i * 7 % 13);
    for (size_t i = 0; i < m; i++)
        p[i] = (tally_real)(i * 5 % 11);
    tally_im2col(&s, lines, channels, 0, x, seen);
    tally_col2im(&s, lines, channels, p, back);
    for (size_t i = 0; i < m; i++)
        here += (double)(seen[i] * p[i]);
    for (size_t i = 0; i < n; i++)
        there += (double)(x[i] * back[i]);
    cr_expect_gt(here, 0);
    cr_expect_float_eq(here, there, 0);
    free(x);
    free(back);
    free(p);
    free(seen);
}
