/* group_norm.c — group normalization.
 *
 *     y = gain (x - m) / sqrt(v + epsilon) + bias
 *     m, v: mean and variance over the positions and channels of a group
 *
 * Wu and He, Group Normalization, 2018, arXiv:1803.08494, equations 2 and 7.  Samples
 * are independent, so the batch size and the number of ranks do not matter, and
 * training equals evaluation.  One group is layer normalization of an image, and one
 * group per channel is instance normalization.  The operation is
 * graph/op/group_norm.c. */

#include "graph/op/op.h"
#include "model/layer/norm.h"
#include "model/layer/option.h"

typedef struct group_norm {
    uint64_t groups;
    double epsilon;
} group_norm;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, group_norm, groups, "0", "[0, 2147483647]",
                 "number of groups; 0: the largest divisor of the channel "
                 "count up to 8"),
    TALLY_OPTION(REAL, group_norm, epsilon, "1e-5", "(0, inf)",
                 "added to the variance"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    size_t channels = tally_norm_channels(l), groups = tally_group_norm_groups(l);

    if (channels % groups > 0)
        return TALLY_FAIL(
            MISMATCH, "layer %s: %zu channels are not divisible into %zu equal groups",
            l->name, channels, groups);
    return tally_norm_shape(l, layout);
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const group_norm *o = l->options;
    const tally_group_norm_options how = {o->epsilon, tally_group_norm_groups(l)};

    return tally_apply(g, &tally_op_group_norm, &how, 3,
                       (tally_node *[]){x[0], w[0], w[1]});
}

const tally_layer_ops tally_layer_group_norm = {
    .about = {.name = "group_norm",
              .brief = "group normalization: normalizes each group of channels of "
                       "a sample", //
              .paper = "arXiv:1803.08494",
              .options = options,
              .options_size = sizeof(group_norm)},
    .shape = shape,
    .init = tally_norm_init,
    .define = define,
    .takes_pictures = true,
};
