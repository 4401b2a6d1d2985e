/* numbers.c — the values that studied formats have. */

#include "tally/precision.h"

#include "model/precision/precision.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>

static void expect_rounded(const char *spec, size_t n, const double *from,
                           const double *want)
{
    tally_real x[16], y[16];
    tally_precision p;

    cr_assert(n <= 16);
    for (size_t i = 0; i < n; i++)
        x[i] = (tally_real)from[i];
    expect_ok(tally_precision_open(&p, spec));
    p.ops->round(p.options, x, n, y);
    expect_near(spec, y, want, n, 0);
    tally_precision_close(&p);
}

#define EXPECT(spec, from, want)                                                       \
    expect_rounded(spec, sizeof(from) / sizeof *(from), from, want)

/* 1 + 2^-11 lies half way; 2^-24 is the least, and half of it goes to 0. */
Test(numbers, of_fp16_have_11_bits_and_a_range)
{
    const double from[] = {1 + 0x1p-11, 1 + 0x3p-11, -0.1, 0x1p-24,
                           0x1p-25,     0x3p-25,     65519};
    const double want[] = {1, 1 + 0x1p-9, -0.0999755859375, 0x1p-24, 0, 0x1p-23, 65504};
    const tally_real beyond[] = {65520, (tally_real)-1e30, (tally_real)INFINITY};
    tally_real y[3];
    tally_precision p;

    EXPECT("fp16", from, want);
    expect_ok(tally_precision_open(&p, "fp16"));
    p.ops->round(p.options, beyond, 3, y);
    cr_assert(isinf(y[0]) && isinf(y[1]) && y[1] < 0 && !isfinite(y[2]));
    tally_precision_close(&p);
}

/* The largest sets the unit: here 1, as 300 lies in [224, 448). */
Test(numbers, of_fp8_have_a_unit_that_suits_the_largest)
{
    const double from[] = {300, 1.07, 0x1p-9, 0x1p-10, 17, -19};
    const double want[] = {288, 1.125, 0x1p-9, 0, 16, -20};
    const double large[] = {40000, 1.07, 1.13};
    const double wide[] = {40960, 1, 1.25};

    EXPECT("fp8", from, want);
    EXPECT("fp8:form=e5m2", large, wide);
}

Test(numbers, of_int8_are_127_steps_to_the_largest)
{
    const double from[] = {127, -63.4, 0.5, 1.5, 0.2};
    const double want[] = {127, -63, 0, 2, 0};
    const double none[] = {0, 0};

    EXPECT("int8", from, want);
    EXPECT("int8", none, none);
}

Test(numbers, of_lns_are_powers)
{
    const double from[] = {8, -4.1, 0, 1e-9};
    const double want[] = {8, -4, 0, 0.0625};

    EXPECT("lns:bits=4,factor=1", from, want);
}
