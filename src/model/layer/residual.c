/* residual.c — a residual connection: adds the output of an earlier layer.
 *
 *     y = scale x + x'                                  x': the output of layer `from`
 *
 * He et al., Deep Residual Learning for Image Recognition, 2015, arXiv:1512.03385.
 * No weights.  Model files write it as a block: src/model/arch/file.c. */

#include "graph/graph.h"
#include "model/layer/layer.h"

typedef struct residual {
    char *from;
    double scale;
} residual;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, residual, from, NULL, NULL,
                 "the earlier layer whose output is added, such as relu1"),
    TALLY_OPTION(REAL, residual, scale, "1", "(0, inf)",
                 "factor of the layer's own input, the residual branch"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const residual *o = l->options;
    char own[TALLY_SHAPE_TEXT], other[TALLY_SHAPE_TEXT];

    (void)layout;
    if (!o->from)
        return TALLY_FAIL(OPTION, "layer %s needs from=LAYER, such as relu1", l->name);
    TALLY_TRY(tally_layer_reads(l, o->from));
    if (!tally_shape_equal(&l->from, &l->also))
        return TALLY_FAIL(MISMATCH,
                          "layer %s: its input has shape %s, but the output of %s has "
                          "shape %s",
                          l->name, tally_shape_print(&l->from, own), o->from,
                          tally_shape_print(&l->also, other));
    l->to = l->from;
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const residual *o = l->options;

    (void)w;
    return tally_add(g, o->scale != 1 ? tally_times(g, x[0], o->scale) : x[0], x[1]);
}

const tally_layer_ops tally_layer_residual = {
    .about = {.name = "residual",
              .brief = "residual connection: adds the output of an earlier layer",
              .paper = "arXiv:1512.03385",
              .options = options,
              .options_size = sizeof(residual)},
    .shape = shape,
    .define = define,
};
