/* first_token.c — the vector of a sequence's first token, from which a classifier reads.
 *
 * Devlin et al., BERT, 2018, arXiv:1810.04805, section 3.  Of packed tokens it makes one row for
 * each example, so the layers after it have the samples of set 2. */

#include "graph/graph.h"
#include "graph/op/op.h"
#include "model/layer/layer.h"
#include "model/net.h"

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const bool is_packed = l->net && l->net->packed_length;

    (void)layout;
    if (l->from.count != 3)
        return TALLY_FAIL(MISMATCH, "layer %s needs a sequence of vectors as input",
                          l->name);
    if (is_packed && !l->net->has_example_labels)
        return TALLY_FAIL(
            MISMATCH,
            "layer %s needs one label per text, but the data has one per token",
            l->name);
    l->to = tally_rows_of(1, &l->from.size[2]);
    l->to.set += is_packed;
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    tally_node *positions = net_positions(l->net, g);

    (void)w;
    if (!positions) return tally_reshape(g, tally_slice(g, x[0], 1, 0, 1), l->to);
    g->numbers_second_set = true;
    tally_node *tokens = tally_reshape(g, x[0], tally_rows_of(1, &l->out));

    return tally_apply(g, &tally_op_first_rows, &(size_t){0}, 2,
                       (tally_node *[]){tokens, positions});
}

const tally_layer_ops tally_layer_first_token = {
    .about = {.name = "first_token",
              .brief = "the vector of a sequence's first token, such as [CLS]",
              .paper = "arXiv:1810.04805"},
    .shape = shape,
    .define = define,
};
