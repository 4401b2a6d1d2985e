/* lone.c — one layer without a network around it. */

#include "model/layer/lone.h"

#include "base/family.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/golden.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

/* An even number of values can be a picture of two rows, or a text of two places. */
static tally_shape shape_for(const char *spec, size_t in)
{
    const tally_about *about;
    char kind[32];

    snprintf(kind, sizeof kind, "%.*s", (int)strcspn(spec, ":"), spec);
    expect_ok(tally_family_find(&tally_layer_family, kind, &about));
    if (((const tally_layer_ops *)about)->takes_pictures)
        return tally_rows_of(3, (size_t[]){2, in / 2, 1});
    if (strcmp(kind, "attention") == 0 || strstr(kind, "_token"))
        return tally_rows_of(2, (size_t[]){2, in / 2});
    return tally_rows_of(1, &in);
}

void lone_open(lone_layer *l, const char *spec, size_t batch, size_t in)
{
    *l = (lone_layer){.batch = batch};
    l->layer = (tally_layer){.from = shape_for(spec, in), .kept = &l->kept};
    expect_ok(tally_layer_make(&l->layer, spec, 1, &l->layout));
    size_t out = l->layer.out;

    l->w = random_reals(1, l->layout.length);
    l->g = random_reals(2, l->layout.length);
    l->x = random_reals(3, batch * in);
    l->y = random_reals(4, batch * out);
    l->dy = random_reals(5, batch * out);
    l->dx = random_reals(6, batch * in);
    l->buffers = random_reals(7, l->kept.length);
    tally_layer_fill_buffers(&l->layer, l->buffers);
    for (size_t i = 0; i < batch * in; i++)
        if (fabs((double)l->x[i]) < 0.05) l->x[i] = (tally_real)0.05;
}

void lone_close(lone_layer *l)
{
    tally_layer_close(&l->layer);
    tally_layout_close(&l->layout);
    tally_layout_close(&l->kept);
    free(l->w);
    free(l->g);
    free(l->x);
    free(l->y);
    free(l->dy);
    free(l->dx);
    free(l->buffers);
}

/* The layer's weights and buffers as nodes, the weights at offsets from `first` on. */
static void make_weights(const lone_layer *l, tally_graph *g, tally_node **w)
{
    for (size_t i = 0; i < l->layout.count; i++) {
        const tally_tensor *t = &l->layout.tensors[i];

        w[i] =
            tally_input(g, 1, t->span.first, tally_shape_of(t->dimensions, t->shape));
    }
    for (size_t i = 0; i < l->kept.count; i++) {
        const tally_tensor *t = &l->kept.tensors[i];

        w[l->layout.count + i] =
            tally_buffer(g, t->span.first, tally_shape_of(t->dimensions, t->shape));
    }
}

void lone_define(lone_layer *l)
{
    tally_graph *g = tally_graph_open(TALLY_PROBES);
    tally_node *at[TALLY_LAYER_TENSORS_MOST + TALLY_LAYER_BUFFERS_MOST + 1];
    tally_node *dx[TALLY_LAYER_TENSORS_MOST + 1];
    tally_graph_plan *plan;
    tally_graph_pass pass = {
        .count = {l->batch},
        .input = { l->x, l->w, l->dy},
        .output = {   l->g, l->y, l->dx},
        .buffers = l->buffers,
        .weight = 1,
        .rows = l->rows
    };

    at[0] = tally_input(g, 0, 0, l->layer.from);
    make_weights(l, g, at + 1);
    tally_node *y = l->layer.ops->define(&l->layer, g, at, at + 1);

    tally_gradient(g, y, tally_input(g, 2, 0, l->layer.to), l->layout.count + 1, at,
                   dx);
    tally_output(g, y, 1, 0);
    if (l->dx) tally_output(g, dx[0], 2, 0);
    for (size_t i = 0; i < l->layout.count; i++)
        tally_output(g, dx[1 + i], 0, l->layout.tensors[i].span.first);
    expect_ok(tally_graph_plan_open(&plan, g, l->batch));
    expect_ok(tally_graph_plan_run(plan, &pass));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
}

void lone_run(lone_layer *l)
{
    const tally_layer_ops *ops = l->layer.ops;

    if (!ops->forward) {
        lone_define(l);
        return;
    }
    ops->forward(&l->layer, l->w, l->x, l->batch, l->y);
    ops->backward(&l->layer, l->w, l->x, l->y, l->dy, l->batch, l->dx, l->g);
}

static void copy(const json_t *from, tally_real *to, size_t n)
{
    size_t count;
    tally_real *v = golden_reals(from, &count);

    cr_assert(count == n, "%zu values, expected %zu", count, n);
    memcpy(to, v, n * sizeof *to);
    free(v);
}

/* Inputs are below 4 and sums have at most 16 terms: a float rounds each term's two
 * factors, the product and the sum, so an entry is off by at most 16 * 4 * 16 half
 * epsilons, here taken relative to 1 + |want|; double is held to 1e-10. */
static double tolerance(void)
{
    return REAL_EPSILON > 1e-10 ? 512 * REAL_EPSILON : 1e-10;
}

void lone_check_golden(const char *name, const char *kind, const char *const *tensors)
{
    json_t *golden = golden_open(name);
    const json_t *x = golden_at(golden, "inputs.x");
    const json_t *y = golden_at(golden, "output");
    size_t batch = json_array_size(x), in = json_array_size(json_array_get(x, 0));
    size_t out = json_array_size(json_array_get(y, 0));
    char spec[64], path[64];
    lone_layer l;

    snprintf(spec, sizeof spec, tensors[0] ? "%s:out=%zu" : "%s", kind, out);
    lone_open(&l, spec, batch, in);
    copy(x, l.x, batch * in);
    copy(golden_at(golden, "upstream"), l.dy, batch * out);
    for (size_t i = 0; tensors[i]; i++) {
        tally_span s = l.layout.tensors[i].span;

        snprintf(path, sizeof path, "inputs.%s", tensors[i]);
        copy(golden_at(golden, path), l.w + s.first, s.count);
    }
    for (int defined = 0; defined < 2; defined++) {
        if (defined)
            lone_define(&l);
        else
            lone_run(&l);
        expect_golden("y", l.y, batch * out, y, tolerance());
        expect_golden("dx", l.dx, batch * in, golden_at(golden, "grads.x"),
                      tolerance());
        for (size_t i = 0; tensors[i]; i++) {
            tally_span s = l.layout.tensors[i].span;

            snprintf(path, sizeof path, "grads.%s", tensors[i]);
            expect_golden(path, l.g + s.first, s.count, golden_at(golden, path),
                          tolerance());
        }
    }
    lone_close(&l);
    json_decref(golden);
}
