/* fp8.c — 8-bit floats with a per-tensor scale.
 *
 *     y_i = s fp8(x_i / s),   s: a power of two, max |x| / s in [most / 2, most)
 *
 *     e4m3    4 bits of exponent, 3 of fraction: up to 448, without infinity
 *     e5m2    5 bits of exponent, 2 of fraction: up to 57344
 *
 * Micikevicius et al., FP8 Formats for Deep Learning, 2022, arXiv:2209.05433.  Unlike in the
 * paper, both passes use the same format. */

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

static void round_range(const void *context, size_t first, size_t end)
{
    const precision_rounding r = *(const precision_rounding *)context;
    const precision_format f = formats[((const fp8 *)r.options)->form];
    int exponent;

    frexp((double)r.largest / f.most, &exponent);
    if (exponent < -100) exponent = -100; /* keeps s and 1 / s finite */
    const tally_real unit = (tally_real)ldexp(1, exponent);
    const tally_real back = (tally_real)ldexp(1, -exponent);

    for (size_t i = first; i < end; i++)
        r.to[i] = precision_narrow(r.x[i] * back, f) * unit;
}

const tally_precision_ops tally_precision_fp8 = {
    .about = {.name = "fp8",
              .brief = "matrix multiplications in 8-bit floating point",
              .paper = "arXiv:2209.05433",
              .options = options,
              .options_size = sizeof(fp8)},
    .round = precision_round_scaled,
};
