/* embedding_rate.c — embedding_ratio is a parameter group with its own learning rate. */

#include "tally/rule.h"

#include "optim/optimizer/rule.h"

#include <criterion/criterion.h>
#include <criterion/new/assert.h>

#include <math.h>

enum { TENSOR = 70, LENGTH = 3 * TENSOR, STEPS = 5 };

static const double rate = 0.0078125;

/* The update comes in two spans, which meet within the embedding. */
static void train(const char *spec, double lr, tally_real w[LENGTH])
{
    static const char *const names[] = {"dense1.weight", "embedding1.weight",
                                        "dense2.weight"};
    static const tally_span spans[] = {
        {0,   128         },
        {128, LENGTH - 128}
    };
    tally_layout layout = {0};
    tally_rule r = {0};
    tally_real g[LENGTH];

    for (size_t i = 0; i < 3; i++)
        cr_assert(not(tally_layout_add(&layout, names[i], TALLY_WEIGHT, 2,
                                       (size_t[]){TENSOR / 2, 2})));
    cr_assert(not(tally_rule_open(&r, spec, &layout)));
    for (size_t i = 0; i < LENGTH; i++)
        w[i] = (tally_real)cos((double)i);
    for (uint64_t step = 1; step <= STEPS; step++) {
        for (size_t i = 0; i < LENGTH; i++)
            g[i] = (tally_real)sin((double)(i * step + 1));
        for (size_t k = 0; k < 2; k++)
            cr_assert(not(tally_rule_apply(&r, &(tally_step){step, lr}, spans[k], w,
                                           (tally_view){.values = g}, NULL)));
    }
    tally_rule_close(&r);
    tally_layout_close(&layout);
}

Test(embedding_rate, adamw_scales_the_step_and_the_decay_of_embeddings_alone)
{
    tally_real w[LENGTH], slow[LENGTH], fast[LENGTH];

    train("adamw:decay=0.5,embedding_ratio=4", rate, w);
    train("adamw:decay=0.5", rate, slow);
    train("adamw:decay=0.5", 4 * rate, fast);
    for (size_t i = 0; i < LENGTH; i++)
        cr_assert(eq(dbl, (double)w[i], (double)(i / TENSOR == 1 ? fast[i] : slow[i])),
                  "weight %zu", i);
}
