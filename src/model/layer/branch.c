/* branch.c — repeats the output of an earlier layer, to start a shortcut. */

#include "model/layer/layer.h"

typedef struct branch {
    char *from;
} branch;

static const tally_option options[] = {
    TALLY_OPTION(TEXT, branch, from, NULL, NULL, "the earlier layer, such as relu1"),
    TALLY_END,
};

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    const branch *o = l->options;

    (void)layout;
    if (!o->from)
        return TALLY_FAIL(OPTION, "layer %s needs from=LAYER, such as relu1", l->name);
    TALLY_TRY(tally_layer_reads(l, o->from));
    l->reads[0] = l->reads[1];
    l->from = l->to = l->also;
    return TALLY_OK;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    (void)l, (void)g, (void)w;
    return x[0];
}

const tally_layer_ops tally_layer_branch = {
    .about = {.name = "branch",
              .brief = "starts a branch from the output of an earlier layer",
              .paper = "",
              .options = options,
              .options_size = sizeof(branch)},
    .shape = shape,
    .define = define,
};
