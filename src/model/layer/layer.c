/* layer.c — the family of layers, and how one is opened. */

#include "model/layer/layer.h"

#include "base/family.h"
#include "model/layer/init.h"

#include <assert.h>
#include <limits.h>
#include <stdio.h>

static const tally_about *const *const compiled[] = TALLY_EACH_ISA(tally_layer_members);

const tally_family tally_layer_family = {
    .name = "layer",
    .flag = "--layer",
    .brief = "building blocks of models; the model chooses them",
    .members = tally_layer_members,
};

tally_status tally_register_layer(const tally_layer_ops *ops)
{
    return tally_family_register(&tally_layer_family, &ops->about);
}

/* Widths are bounded by what a BLAS can count. */
static tally_status check_width(const tally_layer *l, const char *what, size_t width)
{
    if (width >= 1 && width <= INT_MAX) return TALLY_OK;
    return TALLY_FAIL(OPTION, "layer %s: its %s has %zu values, expected 1 to %d",
                      l->name, what, width, INT_MAX);
}

/* What shape left open: a layer that keeps its width and has no weights keeps its shape,
 * any other makes a vector a row. */
static void close_shape(tally_layer *l)
{
    if (l->to.count > 0)
        l->out = tally_shape_values(&l->to);
    else if (l->out == l->in && l->span.count == 0)
        l->to = l->from;
    else
        l->to = tally_rows_of(1, &l->out);
}

tally_status tally_layer_make(tally_layer *l, const char *spec, size_t number,
                              tally_layout *layout)
{
    const tally_about *about;
    size_t first = layout->length;

    l->layout = layout;
    l->in = tally_shape_values(&l->from);
    l->first_tensor = layout->count;
    l->first_buffer = l->kept ? l->kept->count : 0;
    TALLY_TRY(tally_family_open(&tally_layer_family, spec, &about, &l->options));
    l->ops = (const tally_layer_ops *)tally_isa_twin(about, compiled);
    snprintf(l->name, sizeof l->name, "%s%zu", about->name, number);
    TALLY_TRY(check_width(l, "input", l->in));
    TALLY_TRY(l->ops->shape(l, layout));
    l->span = (tally_span){first, layout->length - first};
    l->tensors = layout->count - l->first_tensor;
    close_shape(l);
    return check_width(l, "output", l->out);
}

tally_status tally_layer_open(tally_layer *l, const char *spec, size_t in,
                              size_t number, tally_layout *layout)
{
    *l = (tally_layer){.from = tally_rows_of(1, &in)};
    return tally_layer_make(l, spec, number, layout);
}

void tally_layer_close(tally_layer *l)
{
    if (l->ops) tally_options_close(&l->ops->about, l->options);
    *l = (tally_layer){0};
}

bool tally_layer_has_callbacks(const tally_layer *l)
{
    const tally_about *const *built_in = compiled[tally_isa_used()];

    while (*built_in && *built_in != &l->ops->about)
        built_in++;
    return l->ops->forward && !(*built_in && l->ops->define);
}

tally_status tally_layer_keep_shape(tally_layer *l, tally_layout *layout)
{
    (void)layout;
    l->out = l->in;
    return TALLY_OK;
}

/* The first layer with weights needs no input gradient. */
double tally_layer_dense_flops(const tally_layer *l, size_t batch)
{
    double products = l->span.first == 0 ? 2 : 3;

    return 2 * products * (double)batch * (double)l->in * (double)l->out;
}

tally_status tally_layer_tensor(const tally_layer *l, tally_layout *layout,
                                const char *name, tally_tensor_kind kind,
                                size_t dimensions, const size_t *shape)
{
    char whole[2 * TALLY_NAME_MOST];

    snprintf(whole, sizeof whole, "%s.%s", l->name, name);
    return tally_layout_add(layout, whole, kind, dimensions, shape);
}

tally_status tally_layer_buffer(tally_layer *l, const char *name, size_t dimensions,
                                const size_t *shape, double initial)
{
    assert(l->buffers < TALLY_LAYER_BUFFERS_MOST);
    if (!l->kept)
        return TALLY_FAIL(UNSUPPORTED,
                          "layer %s has a buffer, %s, and so can only be opened in a "
                          "network",
                          l->name, name);
    l->initial[l->buffers++] = initial;
    return tally_layer_tensor(l, l->kept, name, TALLY_BIAS, dimensions, shape);
}

void tally_layer_draw(const tally_layer *l, size_t i, uint64_t seed, double deviation,
                      tally_real *w)
{
    tally_span s = l->layout->tensors[l->first_tensor + i].span;

    tally_init_normal(seed, l->first_tensor + i, deviation, s.count, w + s.first);
}

void tally_layer_init_by_kind(const tally_layer *l, uint64_t seed, double deviation,
                              double last, tally_real *w)
{
    bool is_last = true;

    for (size_t i = l->tensors; i-- > 0;) {
        const tally_tensor *t = &l->layout->tensors[l->first_tensor + i];

        if (t->kind == TALLY_WEIGHT) {
            tally_layer_draw(l, i, seed, is_last ? last : deviation, w);
            is_last = false;
            continue;
        }
        for (size_t k = 0; k < t->span.count; k++)
            w[t->span.first + k] = t->kind == TALLY_GAIN ? 1 : 0;
    }
}

void tally_layer_fill_buffers(const tally_layer *l, tally_real *buffers)
{
    for (size_t i = 0; i < l->buffers; i++) {
        tally_span s = l->kept->tensors[l->first_buffer + i].span;

        for (size_t k = 0; k < s.count; k++)
            buffers[s.first + k] = (tally_real)l->initial[i];
    }
}

tally_node *tally_layer_rows(const tally_layer *l, tally_graph *g, tally_node *x)
{
    return tally_reshape(g, x, tally_rows_of(1, &l->in));
}
