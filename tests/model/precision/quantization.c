/* quantization.c — the figures of what rounding does to a tensor. */

#include "model/precision/quantization.h"

#include "model/net.h"
#include "model/precision/precision.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdlib.h>

static tally_quantization rounded_by(const char *spec, const tally_real *x, size_t n)
{
    tally_precision p;
    tally_real *q = tally_allocate(n, sizeof *q);

    expect_ok(tally_precision_open(&p, spec));
    p.ops->round(p.options, x, n, q);
    tally_quantization figures = tally_quantization_of(x, q, n);

    tally_precision_close(&p);
    free(q);
    return figures;
}

static void expect_figures(tally_quantization q, double error, double below,
                           double above)
{
    cr_assert(epsilon_eq(dbl, (double)q.error, error, 1e-6));
    cr_assert(epsilon_eq(dbl, (double)q.underflow, below, 1e-6));
    cr_assert(epsilon_eq(dbl, (double)q.saturation, above, 1e-6));
}

Test(quantization, counts_what_leaves_the_range)
{
    const tally_real tiny = (tally_real)1e-9, quarter = (tally_real)0.25;

    /* 2049 rounds to 2048; zeros do not count. */
    expect_figures(rounded_by("fp16", (tally_real[]){0, 2049, tiny, -70000, 65536}, 5),
                   1.0 / 2049, 0.25, 0.5);
    expect_figures(rounded_by("int8", (tally_real[]){127, quarter}, 2),
                   0.25 / hypot(127, 0.25), 0.5, 0);
    /* Its magnitudes are 1 and 1/2. */
    expect_figures(rounded_by("lns:bits=2,factor=1", (tally_real[]){1, tiny}, 2), 0.5,
                   0.5, 0);
    /* A format that clips at 1. */
    expect_figures(tally_quantization_of((tally_real[]){3, 1}, (tally_real[]){1, 1}, 2),
                   2 / sqrt(10), 0, 0.5);
}

/* q[tensor][operand] of the first samples of the digits; the caller frees it. */
static tally_quantization *measure(const char *precision, const char *model,
                                   tally_quantization *of_weight)
{
    static const uint64_t rows[] = {0, 1, 2, 3};
    tally_source s;
    tally_objective f;

    expect_ok(tally_source_open(&s, "digits"));
    expect_ok(tally_net_open_in(&f, precision, model, "cross_entropy", &s, 4));
    tally_real *w = tally_allocate(f.layout.length, sizeof *w);
    tally_quantization *q = calloc(f.layout.count * QUANTIZED_OPERANDS, sizeof *q);

    expect_ok(f.ops->init(&f, 1, w));
    expect_ok(tally_net_quantization(
        &f, w, (tally_samples){.rows = rows, .count = 4, .weight = 0.25}, q));
    for (size_t i = 0; i < f.layout.count * QUANTIZED_OPERANDS; i++)
        cr_assert(eq(int, q[i].count > 0,
                     f.layout.tensors[i / QUANTIZED_OPERANDS].kind == TALLY_WEIGHT),
                  "%s, %s: operand %zu", precision, model, i);
    if (of_weight)
        *of_weight = rounded_by(precision, w, f.layout.tensors[0].span.count);
    free(w);
    tally_objective_close(&f);
    tally_source_close(&s);
    return q;
}

Test(quantization, every_weight_tensor_of_a_network_is_measured)
{
    tally_quantization want, *q = measure("int8", "cnn:channels=4,hidden=8", &want);

    expect_figures(q[QUANTIZED_WEIGHT], (double)want.error, (double)want.underflow, 0);
    free(q);
    /* 8 significant bits: no value is off by more than 2^-8 of itself. */
    q = measure("bf16", "resnet", NULL);
    for (size_t i = 0; i < QUANTIZED_OPERANDS; i++)
        cr_assert(q[i].error * 4096 > 1 && q[i].error * 256 < 1);
    free(q);
}

Test(quantization, gradients_are_measured_at_the_loss_scale)
{
    tally_quantization *low = measure("fp16:scale=1", "softmax", NULL);
    tally_quantization *high = measure("fp16:scale=1e9", "softmax", NULL);

    cr_assert(low[QUANTIZED_GRADIENT].saturation <= 0);
    cr_assert(high[QUANTIZED_GRADIENT].saturation * 10 > 9);
    free(low);
    free(high);
}
