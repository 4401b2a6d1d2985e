/* local.c — blocks of layers that train on local losses. */

#include "tally/estimator.h"
#include "tally/model.h"

#include "optim/estimator/estimator.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdlib.h>

enum { ROWS = 8 };

typedef struct trial {
    tally_source source;
    tally_objective net, f;
    tally_estimator e;
    uint64_t rows[ROWS];
    tally_real *w, *g;
} trial;

static void begin(trial *t, const char *model, const char *estimator)
{
    *t = (trial){0};
    expect_ok(tally_source_open(&t->source, "digits"));
    expect_ok(tally_net_open(&t->net, model, "cross_entropy", &t->source, 3));
    for (size_t i = 0; i < ROWS; i++)
        t->rows[i] = 7 * i;
    t->w = tally_allocate(t->net.layout.length, sizeof *t->w);
    t->g = tally_allocate(t->net.layout.length, sizeof *t->g);
    expect_ok(t->net.ops->init(&t->net, 3, t->w));
    expect_ok(tally_estimator_open(&t->e, estimator, &t->net));
    tally_estimate(&t->f, &t->e);
}

static void take(trial *t)
{
    tally_samples s = {.rows = t->rows, .count = ROWS, .weight = 1.0 / ROWS};
    tally_score score = {0};

    expect_ok(t->f.ops->gradient(&t->f, t->w, s, t->g, (tally_listener){0}, &score));
    cr_assert(eq(u64, score.count, ROWS));
}

static void end(trial *t)
{
    tally_objective_close(&t->f);
    tally_estimator_close(&t->e);
    tally_objective_close(&t->net);
    tally_source_close(&t->source);
    free(t->w);
    free(t->g);
}

static const char *const losses[] = {"local", "local:loss=patch",
                                     "local:loss=group,groups=3"};
static const char model[] = "cnn:channels=6,size=3,hidden=6x5";

/* The gradient of weights [0, from) does not depend on the layers above. */
static void expect_apart(const char *estimator)
{
    trial t;

    begin(&t, model, estimator);
    const tally_tensor *tensors = t.net.layout.tensors;
    size_t last = t.net.layout.count - 2; /* of the last layer: weight and bias */

    for (size_t i = 2; i <= last; i += 2) {
        size_t from = tensors[i].span.first;
        tally_real *before = tally_allocate(from, sizeof *before);
        double size = 0;

        take(&t);
        memcpy(before, t.g, from * sizeof *before);
        for (size_t k = 0; k < tensors[i].span.count; k++)
            t.w[from + k] *= -2;
        take(&t);
        expect_same_bits(estimator, t.g, before, from);
        for (size_t k = 0; k < from; k++)
            size += (double)(before[k] * before[k]);
        cr_assert(size > 0, "%s: nothing below %s learns", estimator, tensors[i].name);
        free(before);
    }
    end(&t);
}

Test(local, no_gradient_crosses_a_block)
{
    for (size_t i = 0; i < sizeof losses / sizeof *losses; i++)
        expect_apart(losses[i]);
}

/* The last block has the model's loss, so its gradient is the exact one. */
Test(local, the_last_block_gets_the_exact_gradient)
{
    trial exact, local;

    begin(&exact, model, "exact");
    begin(&local, model, "local");
    take(&exact);
    take(&local);
    const tally_layout *layout = &exact.net.layout;
    tally_span last = layout->tensors[layout->count - 2].span;

    expect_alike("last block", local.g + last.first, exact.g + last.first,
                 layout->length - last.first, 100 * REAL_EPSILON);
    end(&exact);
    end(&local);
}
