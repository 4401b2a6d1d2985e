/* Which patterns the fusion pass merges; op/conformance.c checks the merged values. */

#include "graph/graph.h"
#include "graph/op/op.h"
#include "kernels/vector/activation.h"
#include "support/expect.h"

static tally_node *activate(tally_graph *g, tally_activation_kind kind, tally_node *x)
{
    return tally_apply(g, &tally_op_activation, &(tally_activation){.kind = kind}, 1,
                       &x);
}

static tally_node *dense(tally_graph *g, size_t offset)
{
    tally_node *x[] = {tally_input(g, 0, 0, tally_rows_of(1, (size_t[]){3})),
                       tally_input(g, 1, offset, tally_shape_of(2, (size_t[]){2, 3})),
                       tally_input(g, 1, offset + 6, tally_shape_of(1, (size_t[]){2}))};

    return tally_apply(g, &tally_op_dense, &(tally_activation){0}, 3, x);
}

Test(fuse, dense_takes_one_activation_that_alone_reads_it)
{
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *first = activate(g, TALLY_ACTIVATION_TANH, dense(g, 0));
    tally_node *second = activate(g, TALLY_ACTIVATION_RELU, first);
    tally_node *needs_input = activate(g, TALLY_ACTIVATION_GELU, dense(g, 8));
    tally_node *shared = activate(g, TALLY_ACTIVATION_RELU, dense(g, 16));

    tally_add(g, shared, dense(g, 16));
    tally_graph_fuse(g);
    cr_assert(tally_node_is(first, &tally_op_dense));
    cr_assert(tally_node_is(second, &tally_op_activation));
    cr_assert(tally_node_is(needs_input, &tally_op_activation));
    cr_assert(tally_node_is(shared, &tally_op_activation));
    tally_graph_close(g);
}

Test(fuse, relu_joins_batch_norm_before_it_joins_max_pool)
{
    const tally_max_pool_options window = {
        {.in = {2, 2},
         .channels = 1,
         .size = {2, 2},
         .stride = {2, 2},
         .dilation = {1, 1}},
        0
    };
    tally_graph *g = tally_graph_open(TALLY_TRAINS);
    tally_node *image = tally_input(g, 0, 0, tally_rows_of(3, (size_t[]){2, 2, 1}));
    tally_node *one = tally_input(g, 1, 0, tally_shape_of(1, (size_t[]){1}));
    tally_node *norm =
        tally_apply(g, &tally_op_batch_norm, &(tally_batch_norm_options){1e-5, 0, 0}, 3,
                    (tally_node *[]){image, one, one});
    tally_node *relu[] = {activate(g, TALLY_ACTIVATION_RELU, image),
                          activate(g, TALLY_ACTIVATION_RELU, norm)};
    tally_node *pool[] = {tally_apply(g, &tally_op_max_pool, &window, 1, &relu[0]),
                          tally_apply(g, &tally_op_max_pool, &window, 1, &relu[1])};

    tally_graph_fuse(g);
    const tally_max_pool_options *fused = pool[0]->options;

    cr_assert(pool[0]->x[0] == image);
    cr_assert(fused->has_relu);
    cr_assert(pool[1]->x[0] == relu[1] && tally_node_is(relu[1], &tally_op_norm_relu));
    tally_graph_close(g);
}
