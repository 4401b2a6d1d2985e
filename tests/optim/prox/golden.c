/* golden.c — proximal operators against the reference table and trajectories. */

#include "support/golden.h"

#include "tally/prox.h"
#include "tally/rule.h"

#include "optim/optimizer/rule.h"
#include "optim/prox/prox.h"
#include "support/expect.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEPS = 20 };

static const double near = sizeof(tally_real) == sizeof(double) ? 1e-10 : 2e-5;

static tally_layout one_tensor(size_t count)
{
    tally_layout layout = {0};

    expect_ok(tally_layout_add(&layout, "x", TALLY_WEIGHT, 1, &count));
    return layout;
}

static void expect_near(const char *what, const tally_real *w, const double *should,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!(fabs((double)w[i] - should[i]) <= near))
            cr_fatal("%s: [%zu] is %.17g, expected %.17g", what, i, (double)w[i],
                     should[i]);
}

/* Columns of the table at step 0.7, and the corresponding specs. */
static const char *const columns[][2] = {
    {"soft",    "soft:strength=1"           },
    {"hard",    "hard:strength=1"           },
    {"ridge",   "elastic:l1=0,l2=1"         },
    {"group",   "group:of=tensor,strength=1"},
    {"elastic", "elastic:l1=0.5,l2=0.5"     },
    {"nonneg",  "nonneg"                    },
    {"simplex", "simplex:sum=1"             },
    {"l2ball",  "ball:radius=1"             },
};

Test(prox, single_steps_are_those_of_the_table)
{
    const char *const files[] = {"prox_table.a", "prox_table.b"};

    for (size_t k = 0; k < 2 * sizeof columns / sizeof *columns; k++) {
        const char *const *column = columns[k / 2];
        json_t *json = golden_open(files[k % 2]);
        size_t count;
        double *v = golden_numbers(golden_at(json, "v"), &count);
        double *should = golden_numbers(golden_at(json, column[0]), &count);
        tally_real *w = tally_allocate(count, sizeof *w);
        tally_layout layout = one_tensor(count);
        tally_prox p;

        for (size_t i = 0; i < count; i++)
            w[i] = (tally_real)v[i];
        expect_ok(tally_prox_open(&p, column[1]));
        tally_prox_apply(&p, &layout, golden_number(json, "hyper.t", 0), w);
        expect_near(column[1], w, should, count);
        tally_prox_close(&p);
        tally_layout_close(&layout);
        free(w);
        free(v);
        free(should);
        json_decref(json);
    }
}

/* g <- A at - b */
static void quadratic(size_t d, const tally_real *at, tally_real *g)
{
    json_t *problems = golden_open("problems");
    size_t count;
    double *a = golden_numbers(golden_at(problems, "quad.A"), &count);
    double *b = golden_numbers(golden_at(problems, "quad.b"), &count);

    for (size_t i = 0; i < d; i++) {
        double sum = -b[i];

        for (size_t j = 0; j < d; j++)
            sum += a[i * d + j] * (double)at[j];
        g[i] = (tally_real)sum;
    }
    free(a);
    free(b);
    json_decref(problems);
}

/* The learner's sequence: place, gradient, apply, prox, shifted. */
static void walk(const json_t *json, const char *rule, const char *prox)
{
    size_t count;
    double *x = golden_numbers(golden_at(json, "x"), &count);
    size_t d = count / (STEPS + 1);
    tally_layout layout = one_tensor(d);
    tally_real *w = tally_allocate(4 * d, sizeof *w), *g = w + d, *room = w + 2 * d;
    tally_real *shift = w + 3 * d;
    tally_rule r;
    tally_prox p;

    for (size_t i = 0; i < d; i++)
        w[i] = (tally_real)x[i];
    expect_ok(tally_rule_open(&r, rule, &layout));
    expect_ok(tally_prox_open(&p, prox));
    for (size_t t = 0; t < STEPS; t++) {
        const tally_step step = {.number = t + 1,
                                 .rate = golden_number(json, "hyper.lr", 0)};
        const tally_real *at;

        expect_ok(tally_rule_place(&r, &step, w, room, &at));
        quadratic(d, at, g);
        expect_ok(tally_rule_apply(&r, &step, (tally_span){0, d}, w,
                                   (tally_view){.values = g}, NULL));
        memcpy(shift, w, d * sizeof *w);
        tally_prox_apply(&p, &layout, step.rate, w);
        for (size_t i = 0; i < d; i++)
            shift[i] = w[i] - shift[i];
        if (r.ops->shifted) r.ops->shifted(&r, shift);
        expect_near(prox, w, x + (t + 1) * d, d);
    }
    tally_prox_close(&p);
    tally_rule_close(&r);
    tally_layout_close(&layout);
    free(w);
    free(x);
}

static void check(const char *name, const char *rule, const char *words,
                  const char *hyper)
{
    for (int which = 'a'; which <= 'b'; which++) {
        char file[64], prox[64];

        snprintf(file, sizeof file, "%s.%c", name, which);
        json_t *json = golden_open(file);
        snprintf(prox, sizeof prox, "%s=%.17g", words, golden_number(json, hyper, 0));
        walk(json, rule, prox);
        json_decref(json);
    }
}

Test(prox, ista_and_fista_follow_the_references)
{
    check("prox_l1_ista", "sgd", "soft:strength", "hyper.lam");
    check("prox_l1_fista", "nesterov:form=convex", "soft:strength", "hyper.lam");
}

Test(prox, projected_descent_follows_the_references)
{
    check("proj_simplex", "sgd", "simplex:sum", "hyper.radius");
    check("proj_l2ball", "sgd", "ball:radius", "hyper.radius");
    check("proj_box", "sgd", "box:most=0.3,least", "hyper.lo");
}
