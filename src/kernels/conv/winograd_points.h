/* winograd_points.h — the matrices of F(4, 3), applied to vector registers.
 *
 *     y = A^T ((G w) * (B^T x))          4 outputs of 3 weights and 6 inputs, by 6 products
 *
 * A and G evaluate polynomials at 0, p, -p, q, -q and infinity; B interpolates.  The
 * powers of p = 3/4 and q = 3/2 are exact, and lie closer together than those of the
 * usual 1 and 2, which reduces rounding error. */

#ifndef TALLY_KERNELS_CONV_WINOGRAD_POINTS_H
#define TALLY_KERNELS_CONV_WINOGRAD_POINTS_H

#include "kernels/vector/fma.h"

enum { TAPS = 3, OUTS = 4, POINTS = TAPS + OUTS - 1 };

#define P 0.75
#define Q 1.5

/* The denominators of G at 0, at +-p and at +-q. */
#define AT_0 (P * P * Q * Q)
#define AT_P (2 * P * P * (P * P - Q * Q))
#define AT_Q (2 * Q * Q * (Q * Q - P * P))

INLINE tally_lanes times(double a, tally_lanes x)
{
    return (tally_real)a * x;
}

/* a x + y */
INLINE tally_lanes axpy(double a, tally_lanes x, tally_lanes y)
{
    return multiply_add(repeat((tally_real)a), x, y);
}

/* A polynomial at a point and at its negative, from its even and its odd part. */
INLINE void at_both(double point, tally_lanes even, tally_lanes odd, tally_lanes to[2])
{
    to[0] = axpy(point, odd, even);
    to[1] = axpy(-point, odd, even);
}

INLINE void by_bt(const tally_lanes *x, tally_lanes *to)
{
    to[0] = axpy(AT_0, x[0], axpy(-P * P - Q * Q, x[2], x[4]));
    at_both(P, axpy(-Q * Q, x[2], x[4]), axpy(-Q * Q, x[1], x[3]), to + 1);
    at_both(Q, axpy(-P * P, x[2], x[4]), axpy(-P * P, x[1], x[3]), to + 3);
    to[5] = axpy(AT_0, x[1], axpy(-P * P - Q * Q, x[3], x[5]));
}

INLINE void by_a(const tally_lanes *y, tally_lanes *to)
{
    to[0] = y[0];
    at_both(P, axpy(P * P, y[2], y[0]), axpy(P * P, y[3], y[1]), to + 1);
    at_both(Q, axpy(Q * Q, y[2], y[0]), axpy(Q * Q, y[3], y[1]), to + 3);
    to[5] = y[3];
}

INLINE void by_at(const tally_lanes *m, tally_lanes *to)
{
    tally_lanes even[] = {m[1] + m[2], m[3] + m[4]}, odd[] = {m[1] - m[2], m[3] - m[4]};

    to[0] = m[0] + even[0] + even[1];
    to[1] = axpy(P, odd[0], times(Q, odd[1]));
    to[2] = axpy(P * P, even[0], times(Q * Q, even[1]));
    to[3] = axpy(P * P * P, odd[0], axpy(Q * Q * Q, odd[1], m[5]));
}

INLINE void by_g(const tally_lanes *w, tally_lanes *to)
{
    to[0] = times(1 / AT_0, w[0]);
    at_both(P / AT_P, times(1 / AT_P, axpy(P * P, w[2], w[0])), w[1], to + 1);
    at_both(Q / AT_Q, times(1 / AT_Q, axpy(Q * Q, w[2], w[0])), w[1], to + 3);
    to[5] = w[2];
}

INLINE void by_gt(const tally_lanes *u, tally_lanes *to)
{
    tally_lanes even[] = {times(1 / AT_P, u[1] + u[2]), times(1 / AT_Q, u[3] + u[4])};

    to[0] = axpy(1 / AT_0, u[0], even[0] + even[1]);
    to[1] = axpy(P / AT_P, u[1] - u[2], times(Q / AT_Q, u[3] - u[4]));
    to[2] = axpy(P * P, even[0], axpy(Q * Q, even[1], u[5]));
}

/* A square of registers in memory, with its row and column strides. */
typedef struct square {
    size_t side, down, across;
} square;

/* y <- M x M^T, where `by` multiplies by M. */
INLINE void on_both_sides(void (*by)(const tally_lanes *, tally_lanes *),
                          const tally_real *x, square from, tally_real *y, square to)
{
    tally_lanes half[POINTS][POINTS], in[POINTS], out[POINTS];

    UNROLLED
    for (size_t i = 0; i < from.side; i++) {
        for (size_t j = 0; j < from.side; j++)
            in[j] = load(x + i * from.down + j * from.across);
        by(in, half[i]);
    }
    UNROLLED
    for (size_t j = 0; j < to.side; j++) {
        for (size_t i = 0; i < from.side; i++)
            in[i] = half[i][j];
        by(in, out);
        for (size_t i = 0; i < to.side; i++)
            store(out[i], y + i * to.down + j * to.across);
    }
}

#endif
