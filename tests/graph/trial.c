/* trial.c — a small piece of mathematics, its value and its derivatives on numbers. */

#include "graph/trial.h"

#include "support/arrays.h"
#include "support/expect.h"
#include "support/slope.h"

#include <math.h>
#include <stdlib.h>

static const int32_t classes[TRIAL_ROWS] = {2, 0, 1};

static size_t count_values(const tally_shape *s)
{
    return tally_shape_values(s) * (s->set ? TRIAL_ROWS : 1);
}

/* Slots: 0 w, 1 dy, 2 v. */
static void make_inputs(const trial *t, tally_graph *g, size_t slot, tally_node **x)
{
    size_t offset = 0;

    for (size_t i = 0; i < t->inputs; i++) {
        x[i] = tally_input(g, slot, offset, t->shape[i]);
        offset += count_values(&t->shape[i]);
    }
}

static void run(const trial *t, tally_graph *g, tally_real *to)
{
    tally_graph_plan *plan;
    tally_graph_pass pass = {
        .count = {TRIAL_ROWS, TRIAL_ROWS},
        .input = {t->w,          t->dy, t->v},
        .output = {to},
        .classes = classes,
        .weight = 0.25
    };

    expect_ok(tally_graph_plan_open(&plan, g, TRIAL_ROWS));
    expect_ok(tally_graph_plan_run(plan, &pass));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
}

void trial_run(const trial *t, trial_wanted wanted, tally_real *to)
{
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *x[TRIAL_INPUTS], *v[TRIAL_INPUTS], *dx[TRIAL_INPUTS];
    tally_node *moved[TRIAL_INPUTS];
    size_t n = t->inputs, offset = 0;

    make_inputs(t, g, 0, x);
    make_inputs(t, g, 2, v);
    tally_node *y = t->build(g, x), *dy = tally_input(g, 1, 0, y->shape);

    if (wanted == TRIAL_VALUE || wanted == TRIAL_TANGENT) {
        if (wanted == TRIAL_TANGENT) tally_tangent(g, 1, &y, n, x, v, &y);
        tally_output(g, y, 0, 0);
        run(t, g, to);
        return;
    }
    tally_gradient(g, y, dy, n, x, dx);
    if (wanted == TRIAL_PRODUCT) tally_tangent(g, n, dx, n, x, v, moved);
    if (wanted == TRIAL_TURNED) {
        tally_node *sum = tally_constant(g, 0);

        for (size_t i = 0; i < n; i++)
            sum = tally_add(g, sum,
                            tally_sum_over(g, tally_mul(g, dx[i], v[i]), TALLY_ALL));
        tally_gradient(g, sum, NULL, n, x, moved);
    }
    for (size_t i = n; i-- > 0;)
        offset += count_values(&t->shape[i]);
    for (size_t i = n; i-- > 0;) {
        offset -= count_values(&t->shape[i]);
        tally_output(g, wanted == TRIAL_GRADIENT ? dx[i] : moved[i], 0, offset);
    }
    run(t, g, to);
}

void trial_open(trial *t)
{
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *x[TRIAL_INPUTS];

    while (t->inputs < TRIAL_INPUTS &&
           (t->shape[t->inputs].count || t->shape[t->inputs].set))
        t->length += count_values(&t->shape[t->inputs++]);
    make_inputs(t, g, 0, x);
    tally_node *y = t->build(g, x);
    tally_graph_plan *plan;

    tally_output(g, y, 0, 0);
    expect_ok(tally_graph_plan_open(&plan, g, TRIAL_ROWS));
    t->values = count_values(&y->shape);
    tally_graph_plan_close(plan);
    tally_graph_close(g);
    t->w = random_reals(21, t->length);
    t->dy = random_reals(22, t->values);
    t->v = random_reals(23, t->length);
    for (size_t i = 0; t->least > 0 && i < t->length; i++)
        t->w[i] += (tally_real)(t->least + 1);
}

void trial_close(trial *t)
{
    free(t->w);
    free(t->dy);
    free(t->v);
}

static double dot(const tally_real *a, const tally_real *b, size_t n)
{
    double sum = 0;

    for (size_t i = 0; i < n; i++)
        sum += (double)a[i] * (double)b[i];
    return sum;
}

typedef struct weighed {
    const trial *t;
    trial_wanted wanted;
    tally_real *to;
} weighed;

/* <y, dy>, or <gradient, v>. */
static double weigh(void *context)
{
    const weighed *w = context;

    trial_run(w->t, w->wanted, w->to);
    return w->wanted == TRIAL_VALUE ? dot(w->to, w->t->dy, w->t->values)
                                    : dot(w->to, w->t->v, w->t->length);
}

/* Values and slopes are below 100, of sums of at most 64 terms. */
static const double rounding = 64 * 100 * REAL_EPSILON;

/* One difference along v is cheaper than one a coordinate, and as good a witness. */
void trial_check_product(trial *t)
{
    tally_real *a = random_reals(1, t->length), *b = random_reals(2, t->length);
    tally_real *at = random_reals(3, t->length), *saved = t->w;
    const double step = REAL_EPSILON > 1e-10 ? 0x1p-8 : 0x1p-18;
    double most = 0, away = 0;

    trial_run(t, TRIAL_PRODUCT, a);
    trial_run(t, TRIAL_TURNED, b);
    for (size_t i = 0; i < t->length; i++) {
        most = fmax(most, fabs((double)a[i]));
        cr_assert(fabs((double)a[i] - (double)b[i]) <= rounding, "%s: [%zu] %g and %g",
                  t->name, i, (double)a[i], (double)b[i]);
    }
    t->w = at;
    for (int side = 1; side >= -1; side -= 2) {
        for (size_t i = 0; i < t->length; i++)
            at[i] = (tally_real)((double)saved[i] + side * step * (double)t->v[i]);
        trial_run(t, TRIAL_GRADIENT, b);
        for (size_t i = 0; i < t->length; i++)
            a[i] -= (tally_real)(side * (double)b[i] / (2 * step));
    }
    t->w = saved;
    for (size_t i = 0; i < t->length; i++)
        away += fabs((double)a[i]); /* not fmax, which hides NaN */
    away /= (double)t->length;
    cr_assert(away <= rounding / step + 64 * step * step * (1 + most),
              "%s: products differ from differences by %g", t->name, away);
    free(a);
    free(b);
    free(at);
}

void trial_check(trial *t)
{
    size_t n = t->length > t->values ? t->length : t->values;
    tally_real *a = random_reals(1, n), *b = random_reals(2, n),
               *to = random_reals(3, n);
    weighed value = {t, TRIAL_VALUE, to}, slope = {t, TRIAL_GRADIENT, to};

    trial_run(t, TRIAL_GRADIENT, a);
    for (size_t i = 0; i < t->length; i++)
        check_slope(t->name, (slope_function){weigh, &value, rounding}, &t->w[i],
                    (double)a[i]);
    trial_run(t, TRIAL_TANGENT, b);
    double pulled = dot(a, t->v, t->length), pushed = dot(b, t->dy, t->values);

    cr_assert(fabs(pulled - pushed) <= rounding, "%s: <J^T dy, v> is %g, <dy, J v> %g",
              t->name, pulled, pushed);
    trial_run(t, TRIAL_PRODUCT, a);
    trial_run(t, TRIAL_TURNED, b);
    for (size_t i = 0; i < t->length; i++) {
        cr_assert(fabs((double)a[i] - (double)b[i]) <= rounding, "%s: [%zu] %g and %g",
                  t->name, i, (double)a[i], (double)b[i]);
        check_slope(t->name, (slope_function){weigh, &slope, rounding}, &t->w[i],
                    (double)a[i]);
    }
    free(a);
    free(b);
    free(to);
}
