/* int_madam.c — weights against those of the reference, which starts at random levels. */

#include "tally/rule.h"

#include "optim/optimizer/rule.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

enum { STEPS = 20 };

static tally_layout layout_of(const json_t *problem)
{
    size_t count;
    double *ends = golden_numbers(golden_at(problem, "hyper.segments"), &count);
    tally_layout layout = {0};

    for (size_t k = 0; k + 1 < count; k++) {
        size_t length = (size_t)(ends[k + 1] - ends[k]);
        char name[8] = {'x', (char)('0' + k)};

        expect_ok(tally_layout_add(&layout, name, TALLY_WEIGHT, 1, &length));
    }
    free(ends);
    return layout;
}

/* The file's numbers in the optimizer's representation. */
static void read_into(tally_real *to, const json_t *problem, const char *name)
{
    size_t count;
    double *values = golden_numbers(golden_at(problem, name), &count);

    for (size_t i = 0; i < count; i++)
        to[i] = (tally_real)values[i];
    free(values);
}

static void follow(const json_t *problem)
{
    double unit = golden_number(problem, "hyper.base_lr", 0);
    double rate = unit * golden_number(problem, "hyper.lr_factor", 0);
    tally_layout layout = layout_of(problem);
    size_t d = layout.length;
    tally_real *x = tally_allocate((STEPS + 1) * d, sizeof *x);
    tally_real *g = tally_allocate(STEPS * d, sizeof *g);
    tally_real *w = tally_allocate(d, sizeof *w);
    char spec[96];
    tally_rule r;

    snprintf(spec, sizeof spec, "int_madam:levels=%g,unit=%g",
             golden_number(problem, "hyper.levels", 0), unit);
    expect_ok(tally_rule_open(&r, spec, &layout));
    read_into(x, problem, "x");
    read_into(g, problem, "g");
    read_into(r.state.at[1], problem, "wmax");
    memcpy(w, x, d * sizeof *w);
    for (size_t t = 0; t < STEPS; t++) {
        tally_step step = {.number = t + 1, .rate = rate};
        tally_view v = {.values = g + t * d};

        expect_ok(tally_rule_apply(&r, &step, (tally_span){0, d}, w, v, NULL));
        for (size_t i = 0; i < d; i++)
            cr_assert(epsilon_eq(dbl, (double)w[i], (double)x[(t + 1) * d + i],
                                 sizeof *w == sizeof(double) ? 1e-10 : 1e-5));
    }
    tally_rule_close(&r);
    tally_layout_close(&layout);
    free(x);
    free(g);
    free(w);
}

Test(int_madam, follows_the_reference_trajectory)
{
    const char *const files[] = {"int_madam.a", "int_madam.b"};
    const char *name;
    json_t *problem;

    for (size_t i = 0; i < 2; i++) {
        json_t *json = golden_open(files[i]);

        json_object_foreach(json_object_get(json, "problems"), name, problem)
        {
            follow(problem);
        }
        json_decref(json);
    }
}
