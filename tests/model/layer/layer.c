#include "model/layer/layer.h"

#include "base/family.h"
#include "support/arrays.h"
#include "support/expect.h"
#include "support/network.h"
#include "support/slope.h"

#include <math.h>
#include <stdlib.h>

/* y = s x, with one weight s for all: a layer with a tensor of its own. */
static tally_status shape(tally_layer *l, tally_layout *layout)
{
    char name[TALLY_NAME_MOST + 8];

    l->out = l->in;
    l->tensor[0] = layout->count;
    snprintf(name, sizeof name, "%s.gain", l->name);
    return tally_layout_add(layout, name, TALLY_GAIN, 0, NULL);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    (void)seed;
    w[l->span.first] = (tally_real)1.5;
    return TALLY_OK;
}

static void forward(const tally_layer *l, const tally_real *w, const tally_real *x,
                    size_t batch, tally_real *y)
{
    for (size_t i = 0; i < batch * l->in; i++)
        y[i] = w[l->span.first] * x[i];
}

static void backward(const tally_layer *l, const tally_real *w, const tally_real *x,
                     const tally_real *y, const tally_real *dy, size_t batch,
                     tally_real *dx, tally_real *g)
{
    double sum = 0;

    (void)y;
    for (size_t i = 0; i < batch * l->in; i++) {
        sum += (double)dy[i] * (double)x[i];
        if (dx) dx[i] = w[l->span.first] * dy[i];
    }
    g[l->span.first] = (tally_real)sum;
}

static const tally_layer_ops scale = {
    .about = {.name = "scale", .brief = "all of it by one factor", .paper = ""},
    .shape = shape,
    .init = init,
    .forward = forward,
    .backward = backward,
};

static tally_status build(const void *options, tally_net *net, size_t features,
                          size_t classes)
{
    char last[64];

    (void)options, (void)features;
    snprintf(last, sizeof last, "dense:out=%zu", classes);
    TALLY_TRY(tally_net_add(net, "dense:out=5"));
    TALLY_TRY(tally_net_add(net, "scale"));
    TALLY_TRY(tally_net_add(net, "tanh"));
    TALLY_TRY(tally_net_add(net, last));
    return TALLY_OK;
}

static const tally_model_ops scaled = {
    .about = {.name = "scaled", .brief = "dense layers and a factor", .paper = ""},
    .build = build,
};

static double mean_loss(void *context)
{
    network *n = context;
    tally_score score = {0};

    expect_ok(n->f.ops->value(&n->f, n->w, network_samples(n, 7), &score));
    return score.loss_sum / 7;
}

/* Losses are sums of two chains of at most 6 terms below 4 in tally_real. */
Test(layer, a_program_adds_its_own_and_trains_it)
{
    network n;
    tally_score score = {0};

    expect_ok(tally_register_layer(&scale));
    expect_ok(tally_register_model(&scaled));
    network_open(&n, "scaled", "cross_entropy", 7, 3);
    cr_assert(eq(sz, n.f.layout.count, 5));
    cr_assert(eq(str, n.f.layout.tensors[2].name, "scale1.gain"));
    size_t gain = n.f.layout.tensors[2].span.first;

    cr_assert(eq(dbl, (double)n.w[gain], 1.5));
    expect_ok(network_gradient(&n, 7, &score));
    slope_function f = {mean_loss, &n, 2 * 6 * 4 * REAL_EPSILON};
    for (size_t i = 0; i < n.f.layout.length; i++)
        check_slope("scaled", f, &n.w[i], (double)n.g[i]);
    network_close(&n);
}

Test(layer, a_name_that_is_taken_is_refused)
{
    static tally_layer_ops twin;

    twin = scale;
    twin.about.name = "dense";
    expect_fail(tally_register_layer(&twin), OPTION, "layer dense is already there");
}

/* ---- a layer by definition, with a branch and a buffer ---- */

/* y = gain (x - mean) + what tanh1 made; mean: of the rows, or the running one. */
static tally_status shape_leap(tally_layer *l, tally_layout *layout)
{
    TALLY_TRY(tally_layer_reads(l, "tanh1"));
    TALLY_TRY(tally_layer_tensor(l, layout, "gain", TALLY_GAIN, 1, &l->in));
    TALLY_TRY(tally_layer_buffer(l, "mean", 1, &l->in, 0.5));
    l->to = l->also;
    return TALLY_OK;
}

static tally_status init_leap(const tally_layer *l, uint64_t seed, tally_real *w)
{
    for (size_t i = 0; i < l->span.count; i++)
        w[l->span.first + i] = (tally_real)(1 + (double)(seed + i) / 8);
    return TALLY_OK;
}

static tally_node *define_leap(const tally_layer *l, tally_graph *g,
                               tally_node *const *x, tally_node *const *w)
{
    tally_node *mean = w[1];

    (void)l;
    if (tally_graph_mode(g) != TALLY_EVALUATES) {
        mean = tally_mean_over(g, x[0], TALLY_SIZE(0));
        tally_update(g, w[1], tally_times(g, tally_add(g, w[1], mean), 0.5));
    }
    return tally_add(g, tally_mul(g, tally_sub(g, x[0], mean), w[0]), x[1]);
}

static const tally_layer_ops leap = {
    .about = {.name = "leap", .brief = "centred, with a branch", .paper = ""},
    .shape = shape_leap,
    .init = init_leap,
    .define = define_leap,
};

static tally_status build_leaping(const void *options, tally_net *net, size_t features,
                                  size_t classes)
{
    (void)options, (void)features, (void)classes;
    TALLY_TRY(tally_net_add(net, "dense:out=4"));
    TALLY_TRY(tally_net_add(net, "tanh"));
    TALLY_TRY(tally_net_add(net, "dense:out=4"));
    TALLY_TRY(tally_net_add(net, "leap"));
    return tally_net_add(net, "dense:out=4");
}

static const tally_model_ops leaping = {
    .about = {.name = "leaping", .brief = "with a branch", .paper = ""},
    .build = build_leaping,
};

static double gradient_along(void *context)
{
    network *n = context;
    double sum = 0;

    expect_ok(network_gradient(n, 7, &(tally_score){0}));
    for (size_t i = 0; i < n->f.layout.length; i++)
        sum += (double)n->g[i];
    return sum;
}

static double loss_in_training(void *context)
{
    network *n = context;
    tally_score score = {0};

    expect_ok(network_gradient(n, 7, &score));
    return score.loss_sum / 7;
}

/* As above; slopes are sums over all weights of what is itself below 4. */
Test(layer, a_definition_alone_trains_with_branches_and_buffers)
{
    network n;
    tally_score score = {0}, moved = {0};

    expect_ok(tally_register_layer(&leap));
    expect_ok(tally_register_model(&leaping));
    network_open(&n, "leaping", "cross_entropy", 7, 7);
    cr_assert(eq(str, n.f.kept.tensors[0].name, "leap1.mean"));
    cr_assert(eq(sz, n.f.kept.length, 4));
    cr_assert(eq(dbl, (double)n.f.buffers[3], 0.5));
    expect_ok(n.f.ops->value(&n.f, n.w, network_samples(&n, 7), &score));
    expect_ok(network_gradient(&n, 7, &(tally_score){0}));
    cr_assert(ne(dbl, (double)n.f.buffers[3], 0.5));
    expect_ok(n.f.ops->value(&n.f, n.w, network_samples(&n, 7), &moved));
    cr_assert(ne(dbl, moved.loss_sum, score.loss_sum));

    const size_t length = n.f.layout.length;
    slope_function f = {loss_in_training, &n, 2 * 6 * 4 * REAL_EPSILON};
    slope_function g = {gradient_along, &n, (double)length * 6 * 4 * REAL_EPSILON};
    tally_real *slopes = random_reals(1, length), *ones = random_reals(2, length);
    tally_real *product = random_reals(3, length);

    expect_ok(network_gradient(&n, 7, &(tally_score){0}));
    memcpy(slopes, n.g, length * sizeof *slopes);
    for (size_t i = 0; i < length; i++)
        ones[i] = 1;
    expect_ok(tally_hessian_product(&n.f, n.w, network_samples(&n, 7), ones, product));
    for (size_t i = 0; i < length; i++) {
        check_slope("leaping", f, &n.w[i], (double)slopes[i]);
        check_slope("leaping twice", g, &n.w[i], (double)product[i]);
    }
    free(slopes);
    free(ones);
    free(product);
    network_close(&n);
}

Test(layer, one_with_a_first_gradient_alone_says_so)
{
    network n;

    expect_ok(tally_register_layer(&scale));
    expect_ok(tally_register_model(&scaled));
    network_open(&n, "scaled", "cross_entropy", 7, 7);
    expect_fail(tally_hessian_product(&n.f, n.w, network_samples(&n, 7), n.w, n.g),
                UNSUPPORTED,
                "layer scale1: forward and backward give only a first derivative; "
                "higher-order derivatives need define");
    network_close(&n);
}

Test(layer, a_branch_from_nowhere_is_refused)
{
    tally_layout layout = {0}, kept = {0};
    tally_layer l = {.from = tally_rows_of(1, (size_t[]){4}), .kept = &kept};

    expect_ok(tally_register_layer(&leap));
    expect_fail(tally_layer_make(&l, "leap", 1, &layout), OPTION,
                "layer leap1: there is no layer tanh1 before it");
    tally_layer_close(&l);
}

/* Programs registered this name before the library had such a layer. */
Test(layer, a_program_keeps_its_own_rms_norm)
{
    static const tally_layer_ops own = {
        .about = {.name = "rms_norm", .brief = "", .paper = ""},
        .shape = tally_layer_keep_shape
    };
    const tally_about *found;

    expect_ok(tally_register_layer(&own));
    expect_ok(tally_family_find(&tally_layer_family, "rms_norm", &found));
    cr_assert(found == &own.about);
    expect_fail(tally_register_layer(&own), OPTION, "already there");
}
