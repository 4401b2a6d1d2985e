/* exp_negative.h — e^x for x <= 0, fast enough for softmax.
 *
 *     x = n ln 2 + r,  |r| <= ln 2 / 2,  e^x = 2^n e^r
 *
 * e^r by a polynomial of Moshier's Cephes library (expf.c), within 2 ulp; below -87,
 * where 2^n would be subnormal, it is 0.  It is inlined, and four times as fast as
 * kernels/vector/lanes.h, which computes it in double.
 *
 * Each operation needs the result of the one before, and the CPU looks ahead only about
 * one evaluation.  Loops therefore evaluate TALLY_CHAINS vectors side by side. */

#ifndef TALLY_KERNELS_VECTOR_EXP_NEGATIVE_H
#define TALLY_KERNELS_VECTOR_EXP_NEGATIVE_H

#include "kernels/vector/fma.h"

enum { TALLY_CHAINS = 4 };

/* a b + c; with fma the bits depend on the CPU. */
INLINE tally_lanes tally_lanes_madd(bool fma, tally_lanes a, tally_lanes b,
                                    tally_lanes c)
{
    return fma ? multiply_add(a, b, c) : a * b + c;
}

/* p[k] <- the polynomial at x[k], for k < n; the highest coefficient comes first. */
INLINE void tally_lanes_polynomial(bool fma, size_t terms, const float *coefficient,
                                   size_t n, const tally_lanes *x, tally_lanes *p)
{
    UNROLLED
    for (size_t i = 0; i < terms; i++) {
        const tally_lanes c = repeat((tally_real)coefficient[i]);

        UNROLLED
        for (size_t k = 0; k < n; k++)
            p[k] = i == 0 ? c : tally_lanes_madd(fma, p[k], x[k], c);
    }
}

/* x[k] <- e^x[k] for k < n, a constant of at most TALLY_CHAINS. */
INLINE void tally_lanes_exp_negative_each(bool fma, size_t n, tally_lanes *x)
{
#ifdef TALLY_DOUBLE
    (void)fma;
    for (size_t k = 0; k < n; k++)
        x[k] = tally_lanes_exp(x[k]);
#else
    static const float series[] = {1.9875691500e-4f, 1.3981999507e-3f,
                                   8.3334519073e-3f, 4.1665795894e-2f,
                                   1.6666665459e-1f, 5.0000001201e-1f};
    const tally_lanes whole = repeat(12582912); /* 1.5 2^23: leaves n in the low bits */
    tally_lanes sum[TALLY_CHAINS], r[TALLY_CHAINS], p[TALLY_CHAINS];

    UNROLLED
    for (size_t k = 0; k < n; k++)
        sum[k] = tally_lanes_madd(fma, x[k], repeat(1.44269504f), whole);
    UNROLLED
    for (size_t k = 0; k < n; k++) {
        r[k] = tally_lanes_madd(fma, sum[k] - whole, repeat(-0.693359375f), x[k]);
        r[k] = tally_lanes_madd(fma, sum[k] - whole, repeat(2.12194440e-4f), r[k]);
    }
    tally_lanes_polynomial(fma, 6, series, n, r, p);
    UNROLLED
    for (size_t k = 0; k < n; k++) {
        p[k] = tally_lanes_madd(fma, p[k], r[k] * r[k], r[k]) + 1;
        p[k] *= (tally_lanes)(((tally_lanes_mask)sum[k] << 23) + 0x3f800000); /* 2^n */
        x[k] = tally_lanes_choose(x[k] < -87, repeat(0), p[k]);
    }
#endif
}

/* s[k] <- 1 / (1 + e^-x[k]) for k < n, likewise. */
INLINE void tally_lanes_sigmoid_each(size_t n, const tally_lanes *x, tally_lanes *s)
{
    UNROLLED
    for (size_t k = 0; k < n; k++)
        s[k] = (tally_lanes)((tally_lanes_mask)x[k] | (tally_lanes_mask)-repeat(0));
    tally_lanes_exp_negative_each(false, n, s);
    UNROLLED
    for (size_t k = 0; k < n; k++)
        s[k] = tally_lanes_choose(x[k] < 0, s[k], repeat(1)) / (1 + s[k]);
}

INLINE tally_lanes tally_lanes_sigmoid(tally_lanes x)
{
    tally_lanes s;

    tally_lanes_sigmoid_each(1, &x, &s);
    return s;
}

#endif
