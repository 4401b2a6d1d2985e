/* graph.h — the internals of a graph. */

#ifndef TALLY_GRAPH_GRAPH_H
#define TALLY_GRAPH_GRAPH_H

#include "tally/graph.h"

/* An output: where a pass writes the values of a node. */
typedef struct tally_target {
    tally_node *node;
    size_t slot, offset;
    bool moves; /* a buffer update, written when the pass ends; slot is 0 */
} tally_target;

struct tally_graph {
    tally_mode mode;
    tally_compute compute;
    tally_rounding *round; /* of matrix multiplication inputs; may be NULL */
    const void *round_options;
    /* Derivatives beyond the first will be taken: layers use primitive operations in the
     * place of kernels that would be expanded anyway. */
    bool higher_order;
    bool widens_frozen; /* frozen and adapted matrices are computed like other values */
    /* pass->rows goes on with the indices of the samples of set 2. */
    bool numbers_second_set;
    tally_status status;      /* the first error */
    const char *error_prefix; /* the prefix of errors; borrowed; may be NULL */
    tally_node **nodes; /* all results by number; a first result owns the allocation */
    size_t count, capacity;
    size_t *index; /* hash table of first results; 0: free, else number + 1 */
    size_t index_size;
    tally_target *targets;
    size_t target_count;
    /* overwritten: bit i: output slot i is overwritten even if the pass adds. */
    unsigned overwritten;
    /* Of a pass in two parts (plan.h): the outputs of the first part, and how many passes
     * may be between their parts at a time.  0: one part. */
    size_t first_part, in_flight;
    size_t masks;                           /* created so far */
    tally_node nothing[TALLY_RESULTS_MOST]; /* returned after an error */
};

/* Leaves: the pass supplies their values. */
extern const tally_operation tally_leaf_input, tally_leaf_buffer, tally_leaf_classes;

typedef struct tally_leaf {
    size_t slot, offset;
    tally_shape shape;
} tally_leaf;

/* New nodes with the operation, options and shapes of the first result y, and operands x.
 * Unlike tally_apply, it never returns an equal node that exists. */
tally_node *tally_node_copy(tally_graph *g, const tally_node *y, size_t operands,
                            tally_node *const *x);

/* Returns the definition that has replaced n, or n itself. */
tally_node *tally_node_now(tally_node *n);

/* Replaces all results of a kernel, whose first is y, by its definition.  If it has
 * none, returns false and sets the graph's error. */
bool tally_expand(tally_graph *g, tally_node *y);

/* Whether n is the first result of op, compiled for any instruction set. */
bool tally_node_is(const tally_node *n, const tally_operation *op);

/* The first result of the kernel y in simpler operations; y itself is unchanged. */
tally_node *tally_definition(tally_graph *g, const tally_node *y);

/* Whether matrix multiplications round their inputs below tally_real. */
bool tally_graph_reduces_precision(const tally_graph *g);

/* Applies a kernel that contains matrix multiplications.  If the graph simulates a
 * number format (tally_graph_round_by), returns the kernel's definition instead. */
tally_node *tally_multiplying(tally_graph *g, const tally_operation *op,
                              const void *options, size_t operands,
                              tally_node *const *x);

/* Bytes for a printed shape, such as "rows x 3 x 4". */
enum { TALLY_SHAPE_TEXT = 128 };

/* Sets the graph's error to, for example, "rows x 3 cannot be multiplied by 4 x 2". */
void tally_graph_refuse_pair(tally_graph *g, const char *why, const tally_shape *a,
                             const tally_shape *b);

/* y->shape <- the broadcast shape of its two operands. */
void tally_shape_pair(tally_graph *g, tally_node *y);

const char *tally_shape_print(const tally_shape *s, char text[TALLY_SHAPE_TEXT]);
bool tally_shape_equal(const tally_shape *a, const tally_shape *b);

/* *joint <- the broadcast shape of a and b; false if they are incompatible. */
bool tally_shape_join(const tally_shape *a, const tally_shape *b, tally_shape *joint);

/* Sums x over the axes that `shape` lacks, and broadcasts it along those that x
 * lacks. */
tally_node *tally_fit(tally_graph *g, tally_node *x, const tally_shape *shape);

/* Merges adjacent operations into fused kernels (fuse.c).  Call it after the forward pass
 * is built and before it is differentiated.  Every node keeps its value. */
void tally_graph_fuse(tally_graph *g);

#endif
