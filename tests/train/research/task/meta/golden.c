/* The gradients of maml and fomaml, against reference values. */

#include "support/golden.h"

#include "tally/model.h"

#include "support/arrays.h"
#include "support/expect.h"
#include "support/memory_source.h"
#include "train/research/task/meta/adapt.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* A few dozen operations on numbers near 1. */
static const double tolerance = sizeof(tally_real) == 8 ? 1e-10 : 2e-5;

static const struct {
    const char *name;
    meta_method *method;
} methods[] = {
    {"maml",   meta_maml  },
    {"fomaml", meta_fomaml}
};

/* ---- f = x'Ax/2 - b'x, of task t ---- */

enum { N = 4, TASKS = 3 };

static tally_real A[TASKS][N][N], b[TASKS][N];

static tally_status multiply(tally_objective *f, const tally_real *w, tally_samples s,
                             const tally_real *v, tally_real *product, double *slope)
{
    (void)f, (void)w, (void)slope;
    for (size_t i = 0; i < N; i++) {
        product[i] = 0;
        for (size_t k = 0; k < N; k++)
            product[i] += A[s.rows[0]][i][k] * v[k];
    }
    return TALLY_OK;
}

static tally_status slope(tally_objective *f, const tally_real *w, tally_samples s,
                          tally_real *g, tally_listener l, tally_score *score)
{
    (void)l, (void)score;
    TALLY_TRY(multiply(f, w, s, w, g, NULL));
    for (size_t i = 0; i < N; i++)
        g[i] -= b[s.rows[0]][i];
    return TALLY_OK;
}

static const tally_objective_ops quadratic = {
    .name = "quadratic", .gradient = slope, .along = multiply};

static void fill(tally_real *to, const json_t *from)
{
    size_t count;
    tally_real *all = golden_reals(from, &count);

    memcpy(to, all, count * sizeof *all);
    free(all);
}

/* 20 steps against the sum of the tasks' gradients. */
static void follow(const json_t *json, const char *name, meta_method *method)
{
    tally_objective f = {.ops = &quadratic, .layout.length = N};
    meta_adapter a = {
        .f = &f, .rate = golden_number(json, "hyper.alpha", NAN), .steps = 1};
    double rate = golden_number(json, "hyper.beta", NAN);
    char path[64];

    snprintf(path, sizeof path, "runs.%s.theta", name);
    const json_t *points = golden_at(json, path);
    tally_real w[N];

    fill(w, json_array_get(points, 0));
    expect_ok(meta_adapter_open(&a));
    for (size_t t = 1; t < json_array_size(points); t++) {
        tally_real sum[N] = {0};

        for (uint64_t k = 0; k < TASKS; k++) {
            tally_samples s = {.rows = &k, .count = 1, .weight = 1};

            expect_ok(method(&a, w, &(meta_task){s, s}, &(tally_score){0}));
            for (size_t i = 0; i < N; i++)
                sum[i] += a.v[i];
        }
        for (size_t i = 0; i < N; i++)
            w[i] -= (tally_real)rate * sum[i];
        expect_golden(name, w, N, json_array_get(points, t), tolerance);
    }
    meta_adapter_close(&a);
}

static void follow_quadratics(const char *name)
{
    json_t *json = golden_open(name);

    fill(&A[0][0][0], json_object_get(json, "A"));
    fill(&b[0][0], json_object_get(json, "b"));
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        follow(json, methods[i].name, methods[i].method);
    json_decref(json);
}

Test(golden, quadratic_tasks)
{
    follow_quadratics("maml_quadratic.a");
    follow_quadratics("maml_quadratic.b");
}

/* ---- a small net ---- */

static void compare_nets(const char *name, const json_t *data)
{
    json_t *json = golden_open(name);
    size_t length;
    memory_samples samples = {.count = 8,
                              .features = 5,
                              .classes = 3,
                              .x = golden_reals(golden_at(data, "mlp.X"), &length),
                              .label =
                                  golden_labels(golden_at(data, "mlp.y"), &length)};
    tally_source source = memory_source(&samples);
    tally_real *w = golden_reals(golden_at(json, "theta"), &length);
    static const uint64_t rows[] = {0, 1, 2, 3, 4, 5, 6, 7};
    const meta_task task = {
        {.rows = rows,     .count = 4, .weight = 0.25},
        {.rows = rows + 4, .count = 4, .weight = 0.25}
    };
    tally_objective f;

    expect_ok(tally_net_open(&f, "mlp:hidden=4,activation=tanh", "cross_entropy",
                             &source, 4));
    meta_adapter a = {
        .f = &f, .rate = golden_number(json, "hyper.alpha", NAN), .steps = 1};
    expect_ok(meta_adapter_open(&a));
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        const char *wanted = i ? "fomaml_grad" : "meta_grad";
        tally_score score = {0};

        expect_ok(methods[i].method(&a, w, &task, &score));
        expect_golden(wanted, a.v, length, golden_at(json, wanted), tolerance);
        expect_golden("adapted", a.path + length, length, golden_at(json, "adapted"),
                      tolerance);
        cr_assert(eq(u64, score.count, 4));
    }
    meta_adapter_close(&a);
    tally_objective_close(&f);
    free(w);
    free((void *)samples.x);
    free((void *)samples.label);
    json_decref(json);
}

Test(golden, a_small_net)
{
    json_t *data = golden_open("problems");

    compare_nets("maml_mlp.a", data);
    compare_nets("maml_mlp.b", data);
    json_decref(data);
}
