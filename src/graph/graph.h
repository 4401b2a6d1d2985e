/* graph.h — a graph from inside: what derive.c and plan.c see of it. */

#ifndef TALLY_GRAPH_GRAPH_H
#define TALLY_GRAPH_GRAPH_H

#include "tally/graph.h"

/* Where a node's values go when a pass has them. */
typedef struct tally_target {
    tally_node *node;
    size_t slot, offset;
    bool moves; /* into the buffers, when the pass ends; slot is 0 */
} tally_target;

struct tally_graph {
    tally_mode mode;
    tally_compute compute;
    tally_rounding *round; /* NULL: products read what there is */
    const void *round_options;
    /* Derivatives beyond the first will be taken: layers use primitive operations in the
     * place of kernels that would be expanded anyway. */
    bool higher_order;
    tally_status status; /* the first error */
    const char *who;     /* borrowed; NULL: nobody */
    tally_node **nodes;  /* each result of each operation, by number; the first owns */
    size_t count, room;
    size_t *index; /* of first results, by their hash; 0: free, else number + 1 */
    size_t index_size;
    tally_target *targets;
    size_t target_count;
    size_t masks;                           /* made so far */
    tally_node nothing[TALLY_RESULTS_MOST]; /* what is built on an error */
};

/* Nodes whose values a pass brings: nothing runs. */
extern const tally_operation tally_leaf_input, tally_leaf_buffer, tally_leaf_classes;

typedef struct tally_leaf {
    size_t slot, offset;
    tally_shape shape;
} tally_leaf;

/* The node that stands for n: the definition of a kernel once it has been asked for. */
tally_node *tally_node_now(tally_node *n);

/* The definition of a kernel's first result y takes the place of all its results. False
 * when it has none; the graph then has an error. */
bool tally_expand(tally_graph *g, tally_node *y);

/* Whether n is the first result of op, compiled for any instruction set. */
bool tally_node_is(const tally_node *n, const tally_operation *op);

/* The first result of the kernel y in simpler operations; y itself is unchanged. */
tally_node *tally_definition(tally_graph *g, const tally_node *y);

/* Whether matrix multiplications round their inputs below tally_real. */
bool tally_graph_reduces_precision(const tally_graph *g);

/* An operation with products of its own.  Where products read other numbers than c->compute
 * says (tally_graph_round_by) its definition stands in its place. */
tally_node *tally_multiplying(tally_graph *g, const tally_operation *op,
                              const void *options, size_t operands,
                              tally_node *const *x);

/* "rows x 3 x 4"; returns text. */
enum { TALLY_SHAPE_TEXT = 128 };

/* "rows x 3 cannot be multiplied by 4 x 2": the graph's first error. */
void tally_graph_refuse_pair(tally_graph *g, const char *why, const tally_shape *a,
                             const tally_shape *b);

/* y->shape <- what both operands fill, with sizes of 1 repeated. */
void tally_shape_pair(tally_graph *g, tally_node *y);

const char *tally_shape_print(const tally_shape *s, char text[TALLY_SHAPE_TEXT]);
bool tally_shape_equal(const tally_shape *a, const tally_shape *b);

/* Of a result that repeats a and b along sizes of 1; false when they do not fit. */
bool tally_shape_join(const tally_shape *a, const tally_shape *b, tally_shape *joint);

/* x summed along what `shape` has not, and repeated along what x has not. */
tally_node *tally_fit(tally_graph *g, tally_node *x, const tally_shape *shape);

/* Merges adjacent operations into fused kernels (fuse.c).  Call it after the forward pass
 * is built and before it is differentiated.  Every node keeps its value. */
void tally_graph_fuse(tally_graph *g);

#endif
