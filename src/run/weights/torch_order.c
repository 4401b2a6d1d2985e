/* torch_order.c — the permutation of weights between Tally's order and PyTorch's.
 *
 * Tally flattens an image pixel by pixel, PyTorch channel by channel.  Each flat activation
 * therefore has an order, which is found from constraints:
 *
 *     flatten of an image                           has the order of that image
 *     samples, the model's output, unflattened      have the same order in both
 *     activation functions, norms, residual sums    output and inputs share one order
 *     a tied matrix                                 both its layers share their orders
 *
 * An activation that nothing constrains is not permuted.  The columns of a matrix follow the
 * order of its layer's input; its rows and all vectors follow that of the output.  So the
 * outputs of a dense layer are permuted only where they are added to a flattened image. */

#include "base/allocation.h"
#include "model/layer/option.h"
#include "model/net.h"
#include "run/weights/torch.h"

static const tally_torch_axis unpermuted = {0, 0};

static tally_torch_axis flattened(const tally_shape *s)
{
    if (s->count != 4 || s->size[3] == 1 || s->size[1] * s->size[2] == 1)
        return unpermuted;
    return (tally_torch_axis){s->size[1] * s->size[2], s->size[3]};
}

static size_t permute(tally_torch_axis axis, size_t i)
{
    return axis.channels ? i % axis.pixels * axis.channels + i / axis.pixels : i;
}

size_t tally_torch_index(const tally_torch_tensor *t, size_t i)
{
    if (!t->rows.channels && !t->columns.channels) return i;
    size_t width = t->own->shape[t->own->dimensions - 1];

    return permute(t->rows, i / width) * width + permute(t->columns, i % width);
}

/* Whether an output of the layer may be made from inputs at other positions. */
static bool has_matrix(const tally_layer *l)
{
    for (size_t i = 0; i < l->tensors; i++)
        if (l->layout->tensors[l->first_tensor + i].kind == TALLY_WEIGHT) return true;
    return l->shared > 0;
}

/* ---- constraints ---- */

/* Activation 0 is the samples, i + 1 the output of layer i.  Those that share an order form
 * a tree, whose root holds the order. */
typedef struct activation {
    size_t parent;
    bool fixed;
    tally_torch_axis order;
} activation;

static activation *root(activation *all, size_t i)
{
    while (all[i].parent != i)
        i = all[i].parent = all[all[i].parent].parent;
    return &all[i];
}

/* Both return false when the constraint contradicts earlier ones. */
static bool fix(activation *all, size_t i, tally_torch_axis order)
{
    activation *a = root(all, i);

    if (!a->fixed) *a = (activation){a->parent, true, order};
    return a->order.pixels == order.pixels && a->order.channels == order.channels;
}

static bool share(activation *all, size_t i, size_t k)
{
    activation *a = root(all, i);

    if (a->fixed && !fix(all, k, a->order)) return false;
    a->parent = root(all, k)->parent;
    return true;
}

static bool constrain_tied(activation *all, const tally_layer *layers, size_t i)
{
    const tally_layer *l = &layers[i];
    size_t owner = 0;

    while (layers[owner].first_tensor + layers[owner].tensors < l->shared)
        owner++;
    if (layers[owner].to.count != 2)
        return fix(all, l->reads[0], unpermuted) && fix(all, i + 1, unpermuted);
    if (!share(all, i + 1, owner + 1)) return false;
    if (layers[owner].from.count == 2)
        return share(all, l->reads[0], layers[owner].reads[0]);
    return fix(all, l->reads[0], flattened(&layers[owner].from));
}

/* Groups are runs of neighbouring values, so they depend on the order. */
static bool has_groups(const tally_layer *l)
{
    if (!tally_layer_is(l, "group_norm")) return false;
    size_t groups = tally_group_norm_groups(l);

    return groups > 1 && groups < l->in;
}

static bool constrain(activation *all, const tally_layer *layers, size_t i)
{
    const tally_layer *l = &layers[i];

    if (l->shared) return constrain_tied(all, layers, i);
    if (l->to.count != 2)
        return fix(all, l->reads[0], unpermuted) && fix(all, i + 1, unpermuted);
    /* Not l->in, which for a branch is the width of the layer that it does not read. */
    if (has_matrix(l) || l->out != tally_shape_values(&l->from)) return true;
    if (l->from.count != 2) return fix(all, i + 1, flattened(&l->from));
    return share(all, i + 1, l->reads[0]) &&
           (!l->reads[1] || share(all, i + 1, l->reads[1])) &&
           (!has_groups(l) || fix(all, i + 1, unpermuted));
}

static tally_status solve(activation *all, const tally_layer *layers, size_t count)
{
    for (size_t i = 0; i <= count; i++)
        all[i] = (activation){.parent = i, .fixed = i == 0};
    for (size_t i = 0; i < count; i++) {
        const tally_layer *l = &layers[i];

        if (constrain(all, layers, i) &&
            (i + 1 < count ||
             (!flattened(&l->to).channels && fix(all, count, unpermuted))))
            continue;
        return TALLY_FAIL(
            UNSUPPORTED,
            "layer %s depends on the order of a flattened image, which is "
            "pixel by pixel in Tally and channel by channel in PyTorch: no "
            "PyTorch weights give the same function; tally export can "
            "write this model as .onnx, or with --names tally",
            l->name);
    }
    return TALLY_OK;
}

static void set_axes(tally_torch_model *m, activation *all, size_t i)
{
    const tally_layer *l = &m->layers[i];
    tally_torch_axis out = root(all, i + 1)->order,
                     in = l->from.count == 2 ? root(all, l->reads[0])->order
                                             : flattened(&l->from);

    for (size_t k = 0; l->to.count == 2 && k < l->tensors + l->buffers; k++) {
        tally_torch_tensor *t = tally_torch_tensor_of(m, l, k);

        if (!t) continue;
        const tally_tensor *own = t->own;
        if (own->dimensions == 1 && own->shape[0] == l->out) t->columns = out;
        if (own->dimensions == 2 && own->shape[0] == l->out) t->rows = out;
        if (own->dimensions == 2 && own->shape[1] == l->in) t->columns = in;
    }
}

tally_status tally_torch_permute(tally_torch_model *m)
{
    TALLY_SCOPED activation *all = tally_allocate(m->layer_count + 1, sizeof *all);

    if (!all) return TALLY_FAIL(MEMORY, "no memory for %zu layers", m->layer_count);
    TALLY_TRY(solve(all, m->layers, m->layer_count));
    for (size_t i = 0; i < m->layer_count; i++)
        set_axes(m, all, i);
    return TALLY_OK;
}

/* ---- files with "torch_order": 1 ---- */

static bool keeps_width(const tally_layer *l)
{
    return l->to.count == 2 && l->out == l->in && !has_matrix(l);
}

/* Follows only the first input of each layer back to an image, and permutes the
 * last axis of every tensor that is as long as the layer's input: also the bias of a square
 * layer.  This must stay as it is, so that reading undoes what was written. */
void tally_torch_permute_by_width(tally_torch_model *m)
{
    for (size_t i = 0; i < m->layer_count; i++) {
        const tally_layer *l = &m->layers[i];
        size_t at = l->reads[0];

        while (at > 0 && keeps_width(&m->layers[at - 1]))
            at = m->layers[at - 1].reads[0];
        tally_torch_axis in = flattened(at ? &m->layers[at - 1].to : &l->net->samples);

        for (size_t k = 0; k < l->tensors + l->buffers; k++) {
            tally_torch_tensor *t = tally_torch_tensor_of(m, l, k);

            if (t && t->own->shape[t->own->dimensions - 1] == l->in) t->columns = in;
        }
    }
}
