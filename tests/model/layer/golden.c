/* golden.c — layers of pictures and texts, as a net has them, against values, gradients
 * and running statistics of PyTorch, whose pictures have their channels first. */

#include "support/golden.h"

#include "graph/graph.h"
#include "model/net.h"
#include "support/arrays.h"
#include "support/expect.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* One golden file, and the net that is to give what it says. */
typedef struct example {
    char file[64];
    json_t *json;
    tally_layout layout, kept;
    tally_net net;
    tally_shape samples; /* as the file has them */
} example;

/* Of nested arrays, whose outermost size is that of the batch. */
static tally_shape shape_of_rows(const json_t *json)
{
    size_t count = 0, size[TALLY_SHAPE_MOST] = {0};

    for (json = json_array_get(json, 0); json_is_array(json);
         json = json_array_get(json, 0))
        size[count++] = json_array_size(json);
    return tally_rows_of(count, size);
}

/* Where the samples are: tokens are no input that has a slope. */
static const char *samples_of(const example *e)
{
    return golden_at(e->json, "inputs.x") ? "inputs.x" : "hyper.ids";
}

/* Must not move once open: the net borrows the layouts. */
static void open_example(example *e, const char *layer, char which)
{
    *e = (example){0};
    snprintf(e->file, sizeof e->file, "layer_%s.%c", layer, which);
    e->json = golden_open(e->file);
    e->samples = shape_of_rows(golden_at(e->json, samples_of(e)));
    e->net = (tally_net){.layout = &e->layout, .kept = &e->kept, .samples = e->samples};
    if (e->samples.count == 4) e->net.channels_first = e->samples;
}

static void close_example(example *e)
{
    for (size_t i = 0; i < e->net.count; i++)
        tally_layer_close(&e->net.layers[i]);
    free(e->net.layers);
    tally_layout_close(&e->layout);
    tally_layout_close(&e->kept);
    json_decref(e->json);
}

static void add(example *e, const char *format, ...) TALLY_PRINTF(2, 3);

static void add(example *e, const char *format, ...)
{
    char spec[256];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(spec, sizeof spec, format, arguments);
    va_end(arguments);
    expect_ok(tally_net_add(&e->net, spec));
}

static double hyper(const example *e, const char *name, double otherwise)
{
    return golden_number(golden_at(e->json, "hyper"), name, otherwise);
}

/* "2x1": the file has one number for both axes, or two.  In one of four buffers. */
static const char *pair(const example *e, const char *name)
{
    static char buffers[4][32];
    static int turn;
    char *text = buffers[turn++ % 4];
    const json_t *at = json_object_get(golden_at(e->json, "hyper"), name);
    const json_t *two[2] = {at, at};

    for (size_t i = 0; json_is_array(at) && i < 2; i++)
        two[i] = json_array_get(at, i);
    snprintf(text, sizeof *buffers, "%gx%g", json_number_value(two[0]),
             json_number_value(two[1]));
    return text;
}

/* ---- running ---- */

/* Sums of at most 100 terms below 16, as floats. */
static const double tolerance = REAL_EPSILON > 1e-10 ? 100 * 16 * REAL_EPSILON : 1e-10;

/* to <- the numbers at a path, n of them; returns what follows them. */
static tally_real *fill(const example *e, const char *path, tally_real *to)
{
    size_t n;
    tally_real *v = golden_reals(golden_at(e->json, path), &n);

    memcpy(to, v, n * sizeof *to);
    free(v);
    return to + n;
}

/* Channels first again; the mean of a whole picture is one number a channel. */
static tally_node *as_in_the_file(tally_graph *g, tally_node *y, tally_shape shape)
{
    if (y->shape.count == 4) y = tally_permute(g, y, (size_t[]){0, 3, 1, 2});
    return tally_reshape(g, y, shape);
}

/* Output 0: the slopes of the weights, 1: y, 2: dx. */
static tally_graph *build(const example *e)
{
    tally_graph *g =
        tally_graph_open(strstr(e->file, "_eval") ? TALLY_EVALUATES : TALLY_TRAINS);
    tally_shape to = shape_of_rows(golden_at(e->json, "upstream"));
    tally_node *at[TALLY_OPERANDS_MOST], *slope[TALLY_OPERANDS_MOST];
    net_weights w = {0};
    tally_node *y = as_in_the_file(g, tally_net_nodes(&e->net, g, false, &w), to);

    at[0] = tally_input(g, NET_SAMPLES, 0, e->samples);
    memcpy(at + 1, w.node, w.count * sizeof *at);
    tally_gradient(g, y, tally_input(g, NET_DIRECTION, 0, to), w.count + 1, at, slope);
    for (size_t i = w.count; i-- > 0;)
        tally_output(g, slope[i + 1], 0, w.offset[i]);
    tally_output(g, y, 1, 0);
    tally_output(g, slope[0], 2, 0);
    tally_net_weights_close(&w);
    return g;
}

static void run(const example *e, const tally_graph_pass *pass)
{
    tally_graph *g = build(e);
    tally_graph_plan *plan;

    expect_ok(tally_graph_plan_open(&plan, g, pass->count[0]));
    expect_ok(tally_graph_plan_run(plan, pass));
    tally_graph_plan_close(plan);
    tally_graph_close(g);
}

static void expect_part(const example *e, const char *path, const tally_real *got,
                        size_t n)
{
    char what[160];

    snprintf(what, sizeof what, "%s, %s", e->file, path);
    expect_golden(what, got, n, golden_at(e->json, path), tolerance);
}

/* Each tensor from, or against, its parts in the file: "Wq Wk Wv" stand one after another
 * in it.  fills: w is read from the inputs; else it is held to the slopes. */
static void go_through(const example *e, const char *const *weights, bool fills,
                       tally_real *w)
{
    for (size_t i = 0; i < e->layout.count; i++) {
        tally_real *at = w + e->layout.tensors[i].span.first;
        char names[32], path[64], *rest = names;

        snprintf(names, sizeof names, "%s", weights[i]);
        for (char *name; (name = strtok_r(rest, " ", &rest));) {
            size_t n;

            snprintf(path, sizeof path, fills ? "inputs.%s" : "grads.%s", name);
            free(golden_numbers(golden_at(e->json, path), &n));
            if (fills)
                fill(e, path, at);
            else
                expect_part(e, path, at, n);
            at += n;
        }
    }
}

/* weights: their names in the file, in the order of the net's tensors. */
static void check(example *e, const char *const *weights)
{
    size_t length = e->layout.length, kept = e->kept.length / 2, inputs, outputs;
    tally_real *x = golden_reals(golden_at(e->json, samples_of(e)), &inputs);
    tally_real *dy = golden_reals(golden_at(e->json, "upstream"), &outputs);
    tally_real *w = random_reals(1, length), *dw = random_reals(2, length);
    tally_real *y = random_reals(3, outputs), *dx = random_reals(4, inputs);
    tally_real *buffers = random_reals(5, 2 * kept);

    go_through(e, weights, true, w);
    if (kept > 0)
        fill(e, "extra.running_var_before",
             fill(e, "extra.running_mean_before", buffers));
    run(e, &(tally_graph_pass){
               .count = {json_array_size(golden_at(e->json, samples_of(e)))},
               .input = { x,                                w,              dy},
               .output = { dw,                                y,              dx},
               .buffers = buffers,
               .weight = 1
    });
    expect_part(e, "output", y, outputs);
    if (golden_at(e->json, "grads.x")) expect_part(e, "grads.x", dx, inputs);
    go_through(e, weights, false, dw);
    if (kept > 0) {
        expect_part(e, "extra.running_mean_after", buffers, kept);
        expect_part(e, "extra.running_var_after", buffers + kept, kept);
    }
    tally_real *all[] = {x, dy, w, dw, y, dx, buffers};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        free(all[i]);
}

/* ---- layers ---- */

static void add_conv(example *e)
{
    const json_t *w = golden_at(e->json, "inputs.W");
    const json_t *window = json_array_get(json_array_get(w, 0), 0);

    add(e, "conv:out=%zu,size=%zux%zu,stride=%s,pad=%s,dilation=%s,groups=%g",
        json_array_size(w), json_array_size(window),
        json_array_size(json_array_get(window, 0)), pair(e, "stride"),
        pair(e, "padding"), pair(e, "dilation"), hyper(e, "groups", 1));
}

static void add_max_pool(example *e)
{
    add(e, "max_pool:size=%s,stride=%s,pad=%s", pair(e, "kernel"), pair(e, "stride"),
        pair(e, "padding"));
}

static void add_avg_pool(example *e)
{
    bool inside = json_is_false(golden_at(e->json, "hyper.count_include_pad"));

    add(e, "avg_pool:size=%s,stride=%s,pad=%s,inside=%s", pair(e, "kernel"),
        pair(e, "stride"), pair(e, "padding"), inside ? "true" : "false");
}

static void add_global_avg_pool(example *e)
{
    add(e, "avg_pool:size=0");
    add(e, "flatten");
}

static void add_batch_norm(example *e)
{
    add(e, "batch_norm:momentum=%.17g,epsilon=%.17g", hyper(e, "momentum", 0.1),
        hyper(e, "eps", 1e-5));
}

static void add_group_norm(example *e)
{
    add(e, "group_norm:groups=%g,epsilon=%.17g", hyper(e, "groups", 0),
        hyper(e, "eps", 0));
}

/* relu(x + conv2(relu(conv1 x))); a branch begins at a layer, so one comes first that
 * changes nothing. */
static void add_residual_block(example *e)
{
    add(e, "max_pool:size=1");
    add(e, "conv:out=%zu,pad=1", json_array_size(golden_at(e->json, "inputs.W1")));
    add(e, "relu");
    add(e, "conv:out=%zu,pad=1", json_array_size(golden_at(e->json, "inputs.W2")));
    add(e, "residual:from=max_pool1");
    add(e, "relu");
}

static void add_embedding(example *e)
{
    const json_t *table = golden_at(e->json, "inputs.E");

    add(e, "embedding:tokens=%zu,width=%zu,places=false", json_array_size(table),
        json_array_size(json_array_get(table, 0)));
}

static void add_layer_norm(example *e)
{
    add(e, "layer_norm:epsilon=%.17g", hyper(e, "eps", 1e-5));
}

static void add_attention(example *e)
{
    add(e, "attention:heads=%g", hyper(e, "heads", 1));
}

/* x + W2 gelu(W1 norm x + b1) + b2; the branch begins at a layer that changes nothing. */
static void add_linear_block(example *e)
{
    add(e, "leaky_relu:slope=1");
    add(e, "layer_norm");
    add(e, "linear:gelu=true,out=%zu",
        json_array_size(golden_at(e->json, "inputs.W1")));
    add(e, "linear:out=%zu", json_array_size(golden_at(e->json, "inputs.W2")));
    add(e, "residual:from=leaky_relu1");
}

static const struct {
    const char *name;
    void (*add)(example *e);
    const char *weights[6];
} cases[] = {
    {"conv2d_basic",             add_conv,            {"W", "b"}                          },
    {"conv2d_stride_pad",        add_conv,            {"W", "b"}                          },
    {"conv2d_group_dil",         add_conv,            {"W", "b"}                          },
    {"maxpool2d",                add_max_pool,        {NULL}                              },
    {"avgpool2d_incl",           add_avg_pool,        {NULL}                              },
    {"avgpool2d_excl",           add_avg_pool,        {NULL}                              },
    {"global_avgpool",           add_global_avg_pool, {NULL}                              },
    {"batchnorm1d_train",        add_batch_norm,      {"gamma", "beta"}                   },
    {"batchnorm1d_eval",         add_batch_norm,      {"gamma", "beta"}                   },
    {"batchnorm2d_train",        add_batch_norm,      {"gamma", "beta"}                   },
    {"groupnorm",                add_group_norm,      {"gamma", "beta"}                   },
    {"residual_block",           add_residual_block,  {"W1", "b1", "W2", "b2"}            },
    {"embedding",                add_embedding,       {"E"}                               },
    {"layernorm",                add_layer_norm,      {"gamma", "beta"}                   },
    {"causal_self_attention",    add_attention,       {"Wq Wk Wv", "bq bk bv", "Wo", "bo"}},
    {"residual_block_preln_mlp", add_linear_block,    {"g", "be", "W1", "b1", "W2", "b2"} },
};

Test(golden, layers_of_pictures_and_texts_are_as_torch_has_them)
{
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        example e;

        open_example(&e, cases[i / 2].name, "ab"[i % 2]);
        cases[i / 2].add(&e);
        check(&e, cases[i / 2].weights);
        close_example(&e);
    }
}
