/* bilevel.c — gradients through a training, against trainings that begin elsewhere; and whole
 * runs. */

#include "data/source.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"
#include "train/research/task/bilevel/problem.h"
#include "train/research/task/meta/trial.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { FEATURES = 3, CLASSES = 3, ROWS = 30, TRAINED = 20, STEPS = 1500 };

/* Logistic regression, whose training has one solution. */
typedef struct fixture {
    tally_real *x;
    int32_t label[ROWS];
    uint64_t rows[ROWS];
    memory_samples samples;
    tally_source source;
    tally_objective f;
    bilevel_problem p;
    tally_real w[(FEATURES + 1) * CLASSES], u[CLASSES];
} fixture;

static void open_fixture(fixture *t, size_t products)
{
    t->x = random_reals(3, ROWS * FEATURES);
    for (uint64_t i = 0; i < ROWS; i++) {
        t->rows[i] = i;
        t->label[i] = (int32_t)(i % CLASSES);
        t->x[i * FEATURES + i % CLASSES] += (tally_real)(i < TRAINED ? 0.5 : 1);
    }
    t->samples = (memory_samples){ROWS, FEATURES, CLASSES, t->x, t->label, 0};
    t->source = memory_source(&t->samples);
    t->p =
        (bilevel_problem){.f = &t->f, .decay = 0.1, .rate = 0.5, .products = products};
    t->p.f->source = &t->source;
    expect_ok(bilevel_open(&t->p, (custom_specs){"softmax", "cross_entropy", "float"},
                           ROWS, products + 4));
    t->p.train =
        (tally_samples){.rows = t->rows, .count = TRAINED, .weight = 1.0 / TRAINED};
    t->p.validation = (tally_samples){.rows = t->rows + TRAINED,
                                      .count = ROWS - TRAINED,
                                      .weight = 1.0 / (ROWS - TRAINED)};
    for (size_t i = 0; i < CLASSES; i++)
        t->u[i] = (tally_real)(0.3 * (double)i - 0.2);
    t->p.w = t->w;
    t->p.u = t->u;
}

static void close_fixture(fixture *t)
{
    bilevel_close(&t->p);
    tally_objective_close(&t->f);
    free(t->x);
}

/* w <- the solution of the training; returns the loss of held-out rows there. */
static double solve(fixture *t)
{
    size_t n = t->p.length;
    tally_real g[(FEATURES + 1) * CLASSES];
    tally_score score = {0};

    memset(t->w, 0, sizeof t->w);
    for (int step = 0; step < STEPS; step++) {
        expect_ok(bilevel_gradient(&t->p, t->w, t->u, t->p.train, g));
        for (size_t i = 0; i < n; i++)
            t->w[i] -= (g[i] + (tally_real)0.1 * t->w[i]) / 2;
    }
    expect_ok(bilevel_value(&t->p, t->w, t->p.validation, &score));
    return score.loss_sum / (double)score.count;
}

/* Differences of step h err by about h^2, and by the rounding of F over h. */
static void compare(bilevel_method *method, size_t products, const char *name)
{
    const double h = sizeof(tally_real) == 8 ? 1e-4 : 5e-2,
                 tolerance = sizeof(tally_real) == 8 ? 1e-7 : 1e-4;
    fixture *t = calloc(1, sizeof *t);
    tally_real by[CLASSES];
    double size = 0;

    open_fixture(t, products);
    solve(t);
    expect_ok(method(&t->p, by));
    for (size_t i = 0; i < CLASSES; i++) {
        tally_real was = t->u[i];

        t->u[i] = was + (tally_real)h;
        double above = solve(t);
        t->u[i] = was - (tally_real)h;
        double below = solve(t), slope = (above - below) / (2 * h);
        t->u[i] = was;
        cr_assert(fabs((double)by[i] - slope) < tolerance, "%s: %g, expected %g", name,
                  (double)by[i], slope);
        size += fabs(slope);
    }
    cr_assert(size > 0.01, "nothing to be compared: %g", size);
    close_fixture(t);
    free(t);
}

Test(bilevel, gradients_are_those_of_differences)
{
    compare(bilevel_cg, 40, "cg");
    compare(bilevel_neumann, 600, "neumann");
    compare(bilevel_unroll, 600, "unroll");
}

/* ---- whole runs ---- */

Test(bilevel, is_the_same_on_1_2_and_4_ranks)
{
    static const char *const methods[] = {"cg", "neumann", "unroll"};

    for (size_t i = 0; i < 3; i++) {
        char settings[256];

        snprintf(settings, sizeof settings,
                 "model=mlp:hidden=12,activation=tanh rule=sgd rate=0.1 steps=20 "
                 "trainer=bilevel:products=3,method=%s",
                 methods[i]);
        trial_compare_ranks(settings, sizeof(tally_real) == 8 ? 1e-10 : 1e-3);
    }
}

/* Clusters, of whose second class three in five training rows are said to be of the first.
 * Held-out rows are right. */
static tally_source clusters;

static tally_status open_spoilt(tally_source *s)
{
    s->features = clusters.features;
    s->classes = clusters.classes;
    s->train_count = 900;
    s->test_count = s->validate_count = 300;
    return TALLY_OK;
}

static tally_status fetch_spoilt(const tally_source *s, tally_split split,
                                 const uint64_t *rows, size_t n, tally_real *x,
                                 int32_t *label)
{
    (void)s;
    for (size_t i = 0; i < n; i++) {
        uint64_t row = rows[i] + (split == TALLY_VALIDATE ? 300 : 0);

        TALLY_TRY(clusters.ops->fetch(&clusters,
                                      split == TALLY_TRAIN ? TALLY_TRAIN : TALLY_TEST,
                                      &row, 1, x + i * clusters.features, label + i));
        if (split == TALLY_TRAIN && label[i] == 1 && rows[i] % 5 < 3) label[i] = 0;
    }
    return TALLY_OK;
}

static const tally_source_ops spoilt = {
    .about = {.name = "spoilt", .brief = "wrong labels", .paper = ""},
    .open = open_spoilt,
    .fetch = fetch_spoilt,
};

Test(bilevel, learns_which_class_not_to_believe)
{
    trial *t = calloc(2, sizeof *t);

    expect_ok(tally_source_open(&clusters, "synthetic:features=5,test=600,noise=0.3"));
    expect_ok(tally_register_source(&spoilt));
    t[0].settings =
        "data=spoilt model=softmax trainer=bilevel:speed=0 validate=0 epochs=20";
    t[1].settings = "data=spoilt model=softmax trainer=bilevel validate=0 epochs=20";
    for (int i = 0; i < 2; i++)
        expect_ok(trial_run(&t[i], "sim:ranks=2"));
    cr_assert(t[0].result.test_accuracy < 0.75, "believing all: accuracy %g",
              t[0].result.test_accuracy);
    cr_assert(t[1].result.test_accuracy > 0.95, "accuracy %g",
              t[1].result.test_accuracy);
    const tally_real *u = t[1].w + t[1].length - 3;
    cr_assert(u[0] < u[1] && u[0] < u[2]);
    tally_source_close(&clusters);
    free(t);
}

Test(bilevel, what_does_not_go_with_it_is_refused)
{
    trial_refuse("trainer=bilevel validate=0", "set its size with --validate");
    trial_refuse("trainer=bilevel data=sinusoids", "sinusoids has no classes");
}
