/* fp8.c — 8-bit floats with a per-tensor scale.
 *
 *     y_i = s fp8(x_i / s),   s: a power of two, max |x| / s in [most / 2, most)
 *
 *     e4m3    4 bits of exponent, 3 of fraction: up to 448, without infinity
 *     e5m2    5 bits of exponent, 2 of fraction: up to 57344
 *
 * Micikevicius et al., FP8 Formats for Deep Learning, 2022, arXiv:2209.05433. */

#include "model/precision/narrow.h"
#include "model/precision/precision.h"

typedef struct fp8 {
    int form;
} fp8;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, fp8, form, "e4m3", "e4m3|e5m2", "exponent and mantissa bits"),
    TALLY_END,
};

static const precision_format formats[] = {
    {3, -6,  448  },
    {2, -14, 57344}
};

static void round_each(const void *context, const tally_real *x, size_t n,
                       tally_real *to)
{
    const precision_format f = formats[((const fp8 *)context)->form];
    int exponent;

    frexp((double)precision_largest(x, n) / f.most, &exponent);
    if (exponent < -100) exponent = -100; /* keeps s and 1 / s finite */
    const tally_real unit = (tally_real)ldexp(1, exponent);
    const tally_real back = (tally_real)ldexp(1, -exponent);

    for (size_t i = 0; i < n; i++)
        to[i] = precision_narrow(x[i] * back, f) * unit;
}

const tally_precision_ops tally_precision_fp8 = {
    .about = {.name = "fp8",
              .brief = "matrix multiplications in 8-bit floating point",
              .paper = "arXiv:2209.05433",
              .options = options,
              .options_size = sizeof(fp8)},
    .round = round_each,
};
