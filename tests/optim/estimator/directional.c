/* directional.c — the error of estimators that choose their directions or split their loss,
 * against backpropagation. */

#include "tally/estimator.h"
#include "tally/model.h"

#include "optim/estimator/estimator.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { ROWS = 8 };

typedef struct trial {
    tally_source source;
    tally_objective net, f;
    tally_estimator e;
    uint64_t rows[ROWS];
    size_t length;
    tally_real *w, *g;
} trial;

static void begin(trial *t, const char *model, const char *estimator)
{
    *t = (trial){0};
    expect_ok(tally_source_open(&t->source, "digits"));
    expect_ok(tally_net_open(&t->net, model, "cross_entropy", &t->source, ROWS));
    for (size_t i = 0; i < ROWS; i++)
        t->rows[i] = 7 * i;
    t->length = t->net.layout.length;
    t->w = tally_allocate(t->length, sizeof *t->w);
    t->g = tally_allocate(t->length, sizeof *t->g);
    expect_ok(t->net.ops->init(&t->net, 3, t->w));
    expect_ok(tally_estimator_open(&t->e, estimator, &t->net));
    tally_estimate(&t->f, &t->e);
}

static void take(trial *t, uint64_t step)
{
    tally_samples s = {
        .rows = t->rows, .count = ROWS, .weight = 1.0 / ROWS, .step = step};

    expect_ok(t->f.ops->gradient(&t->f, t->w, s, t->g, (tally_listener){0},
                                 &(tally_score){0}));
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

/* |g - want|^2 / |want|^2 */
static double squared_error(const tally_real *g, const tally_real *want, size_t n)
{
    double error = 0, square = 0;

    for (size_t i = 0; i < n; i++) {
        error += pow((double)(g[i] - want[i]), 2);
        square += pow((double)want[i], 2);
    }
    return error / square;
}

typedef struct errors {
    double mean, of_mean, last; /* squared errors of the steps at fixed weights */
} errors;

static errors errors_of(const char *model, const char *estimator, const char *reference,
                        uint64_t steps)
{
    trial t, want;
    errors e = {0};

    begin(&want, model, reference);
    begin(&t, model, estimator);
    take(&want, 0);
    tally_real *mean = tally_allocate(t.length, sizeof *mean);

    for (uint64_t step = 0; step < steps; step++) {
        take(&t, step);
        e.last = squared_error(t.g, want.g, t.length);
        e.mean += e.last / (double)steps;
        for (size_t i = 0; i < t.length; i++)
            mean[i] += t.g[i] / (tally_real)steps;
    }
    e.of_mean = squared_error(mean, want.g, t.length);
    cr_log_info("%s, %s: mean %g, of the mean %g, last %g", model, estimator, e.mean,
                e.of_mean, e.last);
    free(mean);
    end(&t);
    end(&want);
    return e;
}

/* ---- directions ---- */

static const char mlp[] = "mlp:hidden=12";

typedef struct tilted {
    const trial *exact;
    double cosine;
} tilted;

/* At about that angle from the gradient, which has almost no part along the first weight. */
static void tilt(void *context, uint64_t step, size_t number, tally_real *u)
{
    const tilted *t = context;
    double square = 0;

    (void)step, (void)number;
    for (size_t i = 0; i < t->exact->length; i++) {
        u[i] = (tally_real)t->cosine * t->exact->g[i];
        square += pow((double)t->exact->g[i], 2);
    }
    u[0] += (tally_real)sqrt(square * (1 - t->cosine * t->cosine));
}

Test(directional, the_error_falls_as_the_direction_aligns)
{
    trial exact, t;

    begin(&exact, mlp, "exact");
    begin(&t, mlp, "directional:direction=fixed,subspace=1");
    take(&exact, 0);
    for (int tenths = 1; tenths <= 10; tenths += 3) {
        tilted v = {&exact, tenths / 10.0};

        t.e.direct = tilt;
        t.e.context = &v;
        take(&t, 0);
        /* The first weight has less than a thousandth of the squared gradient. */
        cr_assert(epsilon_eq(dbl, squared_error(t.g, exact.g, t.length),
                             1 - v.cosine * v.cosine, 0.03));
    }
    end(&t);
    end(&exact);
}

Test(directional, fixed_directions_come_back)
{
    trial t;

    begin(&t, mlp, "directional:direction=fixed,subspace=6,directions=2");
    take(&t, 0);
    tally_real *first = tally_allocate(t.length, sizeof *first);

    memcpy(first, t.g, t.length * sizeof *first);
    take(&t, 1);
    cr_assert(squared_error(t.g, first, t.length) > 0.5);
    take(&t, 3);
    expect_same_bits("after three steps", t.g, first, t.length);
    free(first);
    end(&t);
}

/* A random direction among 910 weights keeps about 1 / 910 of the squared gradient. */
Test(directional, a_learned_direction_approaches_the_gradient)
{
    const char *learned = "directional:beta=0.99";

    cr_assert(
        errors_of(mlp, "directional:direction=fixed,directions=1", "exact", 20).mean >
        0.99);
    cr_assert(errors_of(mlp, learned, "exact", 1).last > 0.5);
    cr_assert(errors_of(mlp, learned, "exact", 300).last < 0.2);
}

/* ---- local losses ---- */

/* The mean of n unbiased estimates has 1 / n of their squared error. */
static double expect_unbiased(const char *model, const char *estimator,
                              const char *reference)
{
    enum { STEPS = 300 };

    const errors e = errors_of(model, estimator, reference, STEPS);

    cr_assert(e.of_mean < 2.5 * e.mean / STEPS, "%s: %g, of one step %g", estimator,
              e.of_mean, e.mean);
    return e.mean;
}

Test(local_losses, patches_and_groups_lower_the_variance_of_localmixer)
{
    const char *model = "localmixer:blocks=2,patches=2,channels=16,groups=4";
    const double block = expect_unbiased(model, "forward:losses=block", "local");
    const double patch = expect_unbiased(model, "forward:losses=patch", "local");
    const double group = expect_unbiased(model, "forward:losses=group", "local");

    cr_assert(patch < block / 2 && group < patch * 0.75, "%g, %g, %g", block, patch,
              group);
    expect_unbiased(model, "forward", "exact");
}

Test(local_losses, groups_lower_the_variance_with_fixed_heads)
{
    const char *model = "mlp:hidden=64";
    const double block = expect_unbiased(model, "forward:losses=block", "local");

    cr_assert(expect_unbiased(model, "forward:losses=group", "local:loss=group") <
              block);
    expect_unbiased("cnn:channels=4,size=3,hidden=8", "forward:losses=patch",
                    "local:loss=patch");
}

Test(local_losses, no_gradient_crosses_a_block_of_localmixer)
{
    static const char *const estimators[] = {"local", "forward:losses=group"};

    for (size_t k = 0; k < 2; k++) {
        trial t;

        begin(&t, "localmixer:blocks=2,patches=2,channels=8,groups=2", estimators[k]);
        /* After two mixers and a readout, each with a weight and a bias. */
        const size_t second = t.net.layout.tensors[6].span.first;
        tally_real *before = tally_allocate(second, sizeof *before);

        take(&t, 0);
        memcpy(before, t.g, second * sizeof *before);
        for (size_t i = second; i < t.length; i++)
            t.w[i] *= -2;
        take(&t, 0);
        expect_same_bits(estimators[k], t.g, before, second);
        cr_assert(fabs((double)before[0]) > 0);
        free(before);
        end(&t);
    }
}

/* ---- batch norm ---- */

Test(batch_statistics, estimates_are_unbiased_and_update_them_once)
{
    static const char text[] = "dense out=4\nbatch_norm\ntanh\ndense\n";
    static const char *const estimators[] = {
        "zeroth:directions=8", "zeroth:directions=8,difference=forward,distance=1e-4",
        "forward:of=weight,directions=8", "forward"};
    char path[] = "/tmp/tally-net-XXXXXX", model[64];
    int file = mkstemp(path);
    trial exact, t;

    cr_assert(file >= 0 && write(file, text, sizeof text - 1) == sizeof text - 1);
    close(file);
    snprintf(model, sizeof model, "file:path=%s", path);
    begin(&exact, model, "exact");
    take(&exact, 0);
    for (size_t k = 0; k < sizeof estimators / sizeof *estimators; k++) {
        begin(&t, model, estimators[k]);
        take(&t, 0);
        expect_alike(estimators[k], t.net.buffers, exact.net.buffers, t.net.kept.length,
                     100 * REAL_EPSILON);
        end(&t);
        expect_unbiased(model, estimators[k], "exact");
    }
    end(&exact);
    unlink(path);
}
