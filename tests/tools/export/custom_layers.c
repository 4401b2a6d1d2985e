/* custom_layers.c — layers that a program registers export without an entry anywhere.
 *
 * Works in the current folder.  For each layer it trains a model, and writes NAME.onnx and
 * NAME.txt, the predictions for pixels 0, 1, ..., 16, 0, ...; tests/python/custom_layers.py
 * compares the two.  Together the layers use every operation that has an ONNX operator. */

#include "tally/tally.h"

#include "support/train_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SAMPLES = 3, PIXELS = 64, CLASSES = 10, CHANNELS = 4 };

enum { GAIN, WEIGHT, MATRIX };

/* "gain" would be "weight" in PyTorch, and "weight_g" begins the name of the matrix. */
static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const size_t sizes[] = {CHANNELS, CHANNELS};

    l->to = l->from;
    TALLY_TRY(tally_layer_tensor(l, layout, "gain", TALLY_GAIN, 1, sizes));
    TALLY_TRY(tally_layer_tensor(l, layout, "weight", TALLY_GAIN, 1, sizes));
    return tally_layer_tensor(l, layout, "weight_gate", TALLY_WEIGHT, 2, sizes);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    (void)seed;
    for (size_t i = 0; i < l->span.count; i++)
        w[l->span.first + i] = (tally_real)(0.2 + 0.1 * (double)(i % 7));
    return TALLY_OK;
}

/* Elementwise operations, broadcasts, reductions and a function of weights. */
static tally_node *arithmetic(const tally_layer *l, tally_graph *g,
                              tally_node *const *x, tally_node *const *w)
{
    tally_node *e =
        tally_exp(g, tally_sub(g, x[0], tally_top(g, x[0], l->from.count - 1)));
    tally_node *y = tally_div(g, e, tally_sum_over(g, e, TALLY_LAST));

    y = tally_mul(g, tally_log(g, tally_plus(g, y, 1)), tally_exp(g, w[GAIN]));
    y = tally_add(g, tally_mul(g, w[WEIGHT], tally_erf(g, x[0])),
                  tally_power(g, y, 1.5));
    y = tally_sub(g, y, tally_mean_over(g, y, TALLY_SIZE(1)));
    y = tally_add(g, y, tally_mul(g, tally_positive(g, x[0]), tally_tanh(g, y)));
    return tally_matmul(g, y, tally_mul(g, w[MATRIX], w[MATRIX]));
}

/* Slices, padding, transposes and batched matrix multiplications. */
static tally_node *rearrange(const tally_layer *l, tally_graph *g, tally_node *const *x,
                             tally_node *const *w)
{
    const tally_shape rows = tally_rows_of(2, (size_t[]){l->in / CHANNELS, CHANNELS});
    const size_t last = l->from.count - 1;
    tally_node *a = tally_pad(g, tally_slice(g, x[0], last, 1, 2), last, 2, CHANNELS);
    tally_node *b = tally_reshape(g, tally_mul(g, tally_stop(g, x[0]), w[GAIN]), rows);

    a = tally_reshape(g, tally_mul(g, a, w[WEIGHT]), rows);
    tally_node *gram = tally_tanh(g, tally_times(g, tally_matmul_tn(g, a, b), 0.1));
    tally_node *y = tally_matmul_nt(g, tally_add(g, gram, w[MATRIX]), b);
    y = tally_matmul(g, tally_permute(g, y, (size_t[]){0, 2, 1}), gram);
    return tally_add(g, x[0], tally_reshape(g, y, l->to));
}

/* Values that depend on the batch size. */
static tally_node *batchwise(const tally_layer *l, tally_graph *g, tally_node *const *x,
                             tally_node *const *w)
{
    tally_node *mean = tally_ranks_sum(g, tally_mean_over(g, x[0], TALLY_SIZE(0)));
    tally_node *gain = tally_tanh(g, tally_spread(g, w[GAIN], l->to));
    tally_node *y = tally_mul(g, tally_sub(g, x[0], mean), gain);

    y = tally_add(g, y, tally_mul(g, w[WEIGHT], tally_mean_over(g, x[0], TALLY_ALL)));
    return tally_add(g, tally_matmul_nt(g, y, w[MATRIX]), x[0]);
}

static tally_status square(const tally_call *c)
{
    for (size_t i = 0; i < c->y[0]->count; i++)
        c->y[0]->at[i] = c->x[0]->at[i] * c->x[0]->at[i];
    return TALLY_OK;
}

static void define_square(tally_graph *g, const tally_node *y, tally_node **to)
{
    to[0] = tally_mul(g, y->x[0], y->x[0]);
}

/* They have the name of a built-in operation, and must not be taken for it. */
static const tally_operation defined = {.about = {.name = "tanh"},
                                        .run = square,
                                        .define = define_square},
                             opaque = {.about = {.name = "tanh"},
                                       .run = square,
                                       .is_flat = true};

static tally_node *combine(tally_graph *g, tally_node *x, tally_node *const *w)
{
    tally_node *gain =
        tally_add(g, w[GAIN], tally_apply(g, &opaque, NULL, 1, &w[WEIGHT]));

    gain = tally_add(g, gain, w[WEIGHT]);
    return tally_matmul(g, tally_mul(g, tally_tanh(g, x), gain), w[MATRIX]);
}

/* A kernel with a definition on the samples, and one without on the weights. */
static tally_node *kernel(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    (void)l;
    return combine(g, tally_apply(g, &defined, NULL, 1, x), w);
}

static tally_node *undefined(const tally_layer *l, tally_graph *g, tally_node *const *x,
                             tally_node *const *w)
{
    (void)l;
    return combine(g, tally_add(g, x[0], tally_apply(g, &opaque, NULL, 1, x)), w);
}

static const tally_layer_ops layers[] = {
    {.about = {"arithmetic", "a test", ""}, shape, init, .define = arithmetic},
    {.about = {"rearrange", "a test", ""},  shape, init, .define = rearrange },
    {.about = {"batchwise", "a test", ""},  shape, init, .define = batchwise },
    {.about = {"kernel", "a test", ""},     shape, init, .define = kernel    },
    {.about = {"undefined", "a test", ""},  shape, init, .define = undefined },
};

static tally_status predict(tally_inference *m, tally_real p[SAMPLES * CLASSES])
{
    double x[SAMPLES * PIXELS];

    for (size_t i = 0; i < SAMPLES * PIXELS; i++)
        x[i] = (double)(i % 17);
    return tally_inference_predict(m, x, SAMPLES, p);
}

static tally_status check_weights(tally_inference *m, const char *name,
                                  const tally_real *p)
{
    tally_real again[SAMPLES * CLASSES];
    tally_inference *exported;
    char path[64];

    snprintf(path, sizeof path, "%s.safetensors", name);
    TALLY_TRY(tally_inference_export(m, path, NULL));
    TALLY_TRY(tally_inference_open(&exported, path, NULL));
    tally_status status = predict(exported, again);
    tally_inference_close(exported);
    if (status || memcmp(p, again, sizeof again) == 0) return status;
    return TALLY_FAIL(MISMATCH, "%s predicts differently", path);
}

static tally_status check(tally_inference *m, const char *name)
{
    tally_real p[SAMPLES * CLASSES];
    char path[64];

    TALLY_TRY(predict(m, p));
    TALLY_TRY(check_weights(m, name, p));
    snprintf(path, sizeof path, "%s.onnx", name);
    if (tally_inference_export(m, path, NULL)) puts(tally_error_sentence());
    snprintf(path, sizeof path, "%s.txt", name);
    FILE *file = fopen(path, "w");
    if (!file) return TALLY_FAIL(FILE, "cannot write %s", path);
    for (size_t i = 0; i < SAMPLES * CLASSES; i++)
        fprintf(file, "%.9g\n", (double)p[i]);
    fclose(file);
    return TALLY_OK;
}

/* The layer reads channels first, a matrix of pixels, and a vector. */
static tally_status try_layer(const tally_layer_ops *ops)
{
    const char *name = ops->about.name;
    tally_inference *m;
    char model[256];

    snprintf(model, sizeof model,
             "file:lines=conv out=4 size=5;%s;linear out=4;%s;dense out=4;%s;dense",
             name, name, name);
    TALLY_TRY(tally_register_layer(ops));
    TALLY_TRY(train_run(name, "digits", model, "2"));
    TALLY_TRY(tally_inference_open(&m, name, NULL));
    tally_status status = check(m, name);
    tally_inference_close(m);
    return status;
}

int main(void)
{
    for (size_t i = 0; i < sizeof layers / sizeof *layers; i++)
        if (try_layer(&layers[i])) {
            fprintf(stderr, "%s: %s\n", layers[i].about.name, tally_error_sentence());
            return EXIT_FAILURE;
        }
    return EXIT_SUCCESS;
}
