/* quasi_newton.c — lbfgs against PyTorch's trajectories, bfgs and sr1 against known
 * minima. */

#include "optim/optimizer/function_oracle.h"
#include "optim/optimizer/rule.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

typedef struct quadratic {
    size_t d;
    double *a, *b;
} quadratic;

/* x'Ax / 2 - b'x */
static double quad(void *of, const tally_real *x, tally_real *g)
{
    const quadratic *q = of;
    double f = 0;

    for (size_t i = 0; i < q->d; i++) {
        double sum = 0;

        for (size_t j = 0; j < q->d; j++)
            sum += q->a[i * q->d + j] * (double)x[j];
        f += (double)x[i] * (sum / 2 - q->b[i]);
        g[i] = (tally_real)(sum - q->b[i]);
    }
    return f;
}

/* sum_i 100 (x_{i+1} - x_i^2)^2 + (1 - x_i)^2 of 4 numbers */
static double rosen(void *of, const tally_real *x, tally_real *g)
{
    double f = 0, slope[4] = {0};

    (void)of;
    for (size_t i = 0; i < 3; i++) {
        double now = (double)x[i], over = (double)x[i + 1] - now * now;

        f += 100 * over * over + (1 - now) * (1 - now);
        slope[i] += -400 * now * over - 2 * (1 - now);
        slope[i + 1] += 200 * over;
    }
    for (size_t i = 0; i < 4; i++)
        g[i] = (tally_real)slope[i];
    return f;
}

static quadratic open_quad(void)
{
    json_t *problems = golden_open("problems");
    quadratic q;

    q.a = golden_numbers(golden_at(problems, "quad.A"), &q.d);
    q.b = golden_numbers(golden_at(problems, "quad.b"), &q.d);
    json_decref(problems);
    return q;
}

/* An optimizer on a function, starting at x. */
typedef struct descent {
    tally_layout layout;
    tally_rule rule;
    function_oracle function;
    tally_real *w, *g;
    double f;
    uint64_t steps;
} descent;

static void begin(descent *x, const char *spec, function_oracle of, const double *from)
{
    *x = (descent){.function = of};
    expect_ok(tally_layout_add(&x->layout, "x", TALLY_WEIGHT, 1, &of.d));
    expect_ok(tally_rule_open(&x->rule, spec, &x->layout));
    x->w = tally_allocate(2 * of.d, sizeof *x->w);
    x->g = x->w + of.d;
    for (size_t i = 0; i < of.d; i++)
        x->w[i] = (tally_real)from[i];
    x->function.here = x->w;
}

static void step(descent *x, double rate)
{
    const tally_oracle oracle = function_oracle_open(&x->function);
    const tally_step t = {.number = ++x->steps, .rate = rate, .oracle = &oracle};

    x->f = x->function.value(x->function.of, x->w, x->g);
    expect_ok(tally_rule_apply(&x->rule, &t, (tally_span){0, x->function.d}, x->w,
                               (tally_view){.values = x->g}, NULL));
}

static void end(descent *x)
{
    tally_rule_close(&x->rule);
    tally_layout_close(&x->layout);
    free(x->w);
}

/* 20 steps of the golden trajectory; in single precision the line search soon
 * departs. */
static void follow(const json_t *problem, const char *search, function_oracle of)
{
    size_t count;
    double *path = golden_numbers(golden_at(problem, "x"), &count);
    size_t steps = sizeof(tally_real) == sizeof(double)
                       ? (size_t)golden_number(problem, "compare_steps", 0)
                       : 3;
    char spec[64];
    descent x;

    snprintf(spec, sizeof spec, "lbfgs:search=%s,history=%g", search,
             golden_number(problem, "hyper.history_size", 0));
    begin(&x, spec, of, path);
    for (size_t t = 1; t <= steps; t++) {
        step(&x, golden_number(problem, "hyper.lr", 0));
        for (size_t i = 0; i < of.d; i++) {
            double should = path[t * of.d + i], is = (double)x.w[i];
            double near = (sizeof(tally_real) == sizeof(double) ? 1e-10 : 1e-3) *
                          fmax(1, fabs(should));

            if (!(fabs(is - should) <= near))
                cr_fatal("%s: [%zu] at step %zu is %.17g, expected %.17g", spec, i, t,
                         is, should);
        }
    }
    end(&x);
    free(path);
}

Test(lbfgs, follows_the_trajectories_of_pytorch)
{
    static const char *const files[][2] = {
        {"lbfgs_strong_wolfe.a", "wolfe"},
        {"lbfgs_strong_wolfe.b", "wolfe"},
        {"lbfgs_fixed.a",        "none" },
        {"lbfgs_fixed.b",        "none" },
    };
    quadratic q = open_quad();

    for (size_t k = 0; k < sizeof files / sizeof *files; k++) {
        json_t *json = golden_open(files[k][0]);
        const json_t *valley = golden_at(json, "problems.rosen");

        follow(golden_at(json, "problems.quad"), files[k][1],
               (function_oracle){.d = q.d, .value = quad, .of = &q});
        if (valley)
            follow(valley, files[k][1], (function_oracle){.d = 4, .value = rosen});
        json_decref(json);
    }
    free(q.a);
    free(q.b);
}

/* The Rosenbrock function has one minimum, 0 at (1, 1, 1, 1). */
Test(quasi_newton, all_minimize_the_rosenbrock_function)
{
    const char *const specs[] = {"lbfgs", "bfgs", "sr1"};

    for (size_t k = 0; k < 3; k++) {
        descent x;

        begin(&x, specs[k], (function_oracle){.d = 4, .value = rosen},
              (double[]){-1.2, 1, -0.5, 0.8});
        for (int t = 0; t < 100; t++)
            step(&x, 1);
        cr_assert(lt(dbl, x.f, sizeof(tally_real) == sizeof(double) ? 1e-12 : 1e-4),
                  "%s: %g", specs[k], x.f);
        cr_assert(lt(int, x.function.looks, 500), "%s: %d", specs[k], x.function.looks);
        end(&x);
    }
}

/* On a quadratic, H becomes the inverse of A after as many steps as variables, whatever
 * their lengths; steps of length 1 then reach the minimum.  Single precision loses H to the
 * condition of A. */
Test(sr1, learns_a_quadratic_from_steps_of_any_length,
     .disabled = sizeof(tally_real) != sizeof(double))
{
    quadratic q = open_quad();
    const double from[] = {1, -1, 2, 0.5, -2, 1};
    descent x;

    begin(&x, "sr1:search=none", (function_oracle){.d = q.d, .value = quad, .of = &q},
          from);
    for (size_t t = 0; t < q.d; t++)
        step(&x, 0.1 + 0.05 * (double)t);
    for (int t = 0; t < 3; t++)
        step(&x, 1);
    quad(&q, x.w, x.g);
    for (size_t i = 0; i < q.d; i++)
        cr_assert(lt(dbl, fabs((double)x.g[i]), 1e-8));
    end(&x);
    free(q.a);
    free(q.b);
}

Test(bfgs, refuses_a_model_whose_matrix_would_not_fit)
{
    const size_t many = 30000;
    tally_layout layout = {0};
    tally_rule r;

    expect_ok(tally_layout_add(&layout, "x", TALLY_WEIGHT, 1, &many));
    expect_fail(tally_rule_open(&r, "bfgs", &layout), OPTION, "use lbfgs");
    tally_rule_close(&r);
    tally_layout_close(&layout);
}
