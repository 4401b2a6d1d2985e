/* Every kind of layer reaches the integer kernels, and gets nearly the float gradient. */

#include "tally/model.h"

#include "model/net.h"
#include "model/precision/precision.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"

#include <math.h>
#include <stdlib.h>

enum { ROWS = 96, FEATURES = 96, PLACES = 6, CLASSES = 4 };

/* |int16 gradient - float gradient| / |float gradient| */
static double gradient_error(const char *model, bool text)
{
    tally_real *x = random_reals(1, ROWS * FEATURES), *g[2];
    int32_t label[ROWS * PLACES];
    uint64_t rows[ROWS];
    size_t length = 0;
    double error = 0, norm = 0;

    for (size_t i = 0; i < ROWS * PLACES; i++) {
        rows[i % ROWS] = i % ROWS;
        label[i] = (int32_t)(i * i / 7 % CLASSES);
        if (text) x[i] = (tally_real)(i / 5 % CLASSES);
    }
    memory_samples samples = {ROWS,  text ? PLACES : FEATURES, CLASSES, x,
                              label, text ? PLACES : 0};
    tally_source source = memory_source(&samples);
    tally_samples s = {.rows = rows, .count = ROWS, .weight = 1.0 / ROWS};

    for (int i = 0; i < 2; i++) {
        tally_objective f;

        expect_ok(tally_net_open_in(&f, i ? "int16" : "float", model, "cross_entropy",
                                    &source, ROWS));
        length = f.layout.length;
        tally_real *w = random_reals(2, length);

        g[i] = random_reals(3, length);
        expect_ok(f.ops->init(&f, 1, w));
        expect_ok(
            f.ops->gradient(&f, w, s, g[i], (tally_listener){0}, &(tally_score){0}));
        tally_objective_close(&f);
        free(w);
    }
    for (size_t i = 0; i < length; i++) {
        error += pow((double)g[1][i] - (double)g[0][i], 2);
        norm += pow((double)g[0][i], 2);
    }
    free(g[0]);
    free(g[1]);
    free(x);
    return sqrt(error / norm);
}

/* Each multiplication of these sizes errs by 1.2e-4 to 3e-4, and float by 1e-7. */
Test(int16, gradients_differ_from_float_by_the_quantization_error)
{
    double dense = gradient_error("mlp:hidden=128x96,activation=tanh", false);
    double transformer = gradient_error("transformer:layers=1,heads=2,width=64", true);

    cr_expect(dense > 2e-5 && dense < 1e-3, "%g", dense);
    cr_expect(transformer > 2e-6 && transformer < 1e-3, "%g", transformer);
}

Test(int16, a_small_model_has_the_bits_of_float)
{
    cr_expect(gradient_error("mlp:hidden=16", false) == 0);
}

Test(int16, auto_prefers_bf16_then_int16)
{
    const unsigned bf16 = 1 << TALLY_COMPUTE_BF16, int16 = 1 << TALLY_COMPUTE_INT16;
    tally_precision p;

    cr_expect(tally_precision_fastest(0)->compute == TALLY_COMPUTE_FLOAT);
    cr_expect(tally_precision_fastest(int16)->compute == TALLY_COMPUTE_INT16);
    cr_expect(tally_precision_fastest(bf16 | int16)->compute == TALLY_COMPUTE_BF16);
    expect_ok(tally_precision_open(&p, "auto"));
    cr_expect(p.ops->compute ==
              tally_precision_fastest(tally_precision_faster())->compute);
    tally_precision_close(&p);
}
