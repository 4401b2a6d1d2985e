/* graph.h — computation graphs with automatic differentiation of any order.
 *
 * A node is a tensor that an operation computes from other nodes.  tally_gradient
 * (reverse mode) and tally_tangent (forward mode) return derivatives as ordinary nodes,
 * so they compose.  A plan schedules the nodes that the outputs depend on, assigns
 * memory to them, and executes them:
 *
 *     tally_graph *g = tally_graph_open(TALLY_TRAINS);
 *     tally_node *x = tally_input(g, 0, 0, tally_rows_of(1, (size_t[]){3}));
 *     tally_node *w = tally_input(g, 1, 0, tally_shape_of(2, (size_t[]){4, 3}));
 *     tally_node *y = tally_tanh(g, tally_matmul_nt(g, x, w));
 *     tally_node *dw, *f = tally_sum_over(g, y, TALLY_ALL);
 *
 *     tally_gradient(g, f, NULL, 1, &w, &dw);
 *     tally_output(g, dw, 0, 0);
 *     TALLY_TRY(tally_graph_plan_open(&plan, g, 128));
 *     TALLY_TRY(tally_graph_plan_run(plan, &pass));
 *
 * Constructors return no status: the graph records its first error, later constructors
 * return an empty node, and tally_graph_plan_open reports the error.  Use a graph and
 * its plans from one thread at a time.  This API is independent of ranks, models and
 * data sets. */

#ifndef TALLY_GRAPH_H
#define TALLY_GRAPH_H

#include "tally/layout.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { TALLY_SHAPE_MOST = 5, TALLY_OPERANDS_MOST = 8, TALLY_RESULTS_MOST = 4 };

/* A row-major shape, outermost dimension first; count = 0 is a scalar. The batch
 * dimension is dynamic: with set = s > 0, size[0] is multiplied by the number of
 * samples in sample set s when a plan runs. Set 1 is the batch. */
typedef struct tally_shape {
    size_t count;
    size_t size[TALLY_SHAPE_MOST];
    size_t set;
} tally_shape;

/* A static shape of up to 5 dimensions, and a batched shape with up to 4 dimensions per
 * sample, whose size[0] is 1. */
TALLY_API tally_shape tally_shape_of(size_t count, const size_t *sizes);
TALLY_API tally_shape tally_rows_of(size_t count, const size_t *sizes);

/* The number of elements; for a batched shape, per sample. */
TALLY_API size_t tally_shape_values(const tally_shape *s);

typedef struct tally_graph tally_graph;
typedef struct tally_operation tally_operation;

/* One result of an operation. The results of an operation are contiguous: after y =
 * tally_apply(...), y[0] is the first and y[1] the second. */
typedef struct tally_node {
    const tally_operation *op;
    const void *options; /* defined by op; owned by the graph */
    size_t operands;
    struct tally_node *x[TALLY_OPERANDS_MOST];
    size_t result; /* index among the results; the first is at node - result */
    tally_shape shape;
    size_t number;              /* creation order */
    struct tally_node *instead; /* the decomposition that replaced it, or NULL */
} tally_node;

/* The mode applies to the whole graph; layers define different nodes for each mode. */
typedef enum tally_mode {
    TALLY_EVALUATES, /* use the running statistics */
    TALLY_TRAINS,    /* use batch statistics and update the running ones */
    TALLY_PROBES     /* use batch statistics and update nothing */
} tally_mode;

/* The input type of all matrix multiplications in the graph. Accumulation and all other
 * operations use tally_real. */
typedef enum tally_compute {
    TALLY_COMPUTE_FLOAT, /* tally_real */
    TALLY_COMPUTE_BF16,  /* operands rounded to bfloat16 */
    TALLY_COMPUTE_INT16  /* block-scaled 16-bit integers, where that is faster */
} tally_compute;

/* ---- defining an operation ---- */

/* The data of a node during one pass. */
typedef struct tally_values {
    tally_real *at;         /* NULL for an unused result and for labels */
    const int32_t *classes; /* labels of a tally_classes node, else NULL */
    size_t count;           /* number of elements, over all samples */
    tally_shape shape;      /* static: size[0] includes the batch size */
} tally_values;

typedef struct tally_graph_pass tally_graph_pass;

typedef struct tally_call {
    const void *options;
    const tally_values *const *x; /* operands, read-only */
    const tally_values *const *y; /* results; write every element */
    void *room;                   /* workspace of op->room bytes, aligned to 64 */
    const tally_graph_pass *pass;
    tally_compute compute; /* the graph's compute type */
} tally_call;

/* An operation is one constant table; about.options_size bytes of options are copied
 * into each node. A fused kernel also provides `define`, its decomposition into simpler
 * nodes. If a derivative is requested that the kernel does not implement, the
 * decomposition is differentiated and replaces the kernel in the whole graph. */
struct tally_operation {
    tally_about about;
    size_t results; /* number of results; 0 means 1 */
    /* Shape inference: y[k].shape <- the shape of result k, given y->x and y->options.
     * NULL: the shape of x[0], or a scalar if there are no operands. Report invalid
     * operands with tally_graph_refuse. */
    void (*shape)(tally_graph *g, tally_node *y);
    tally_status (*run)(const tally_call *c);
    /* Vector-Jacobian product: dx[i] <- the gradient of sum over k of <y[k], dy[k]>
     * with respect to operand i, a node with the shape of x[i]. dy[k] is NULL if
     * nothing depends on result k. dx[i] starts as NULL, which means a zero
     * gradient. */
    void (*gradient)(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx);
    /* to[k] <- result k, expressed in simpler nodes. */
    void (*define)(tally_graph *g, const tally_node *y, tally_node **to);
    /* The size in bytes of the workspace c->room, for the shapes in c->x and c->y. */
    size_t (*room)(const tally_call *c);
    /* In-place execution: if bit i of over[k] is set, result k may overwrite operand i
     * when both have the same number of elements. */
    unsigned over[TALLY_RESULTS_MOST];
    bool is_flat; /* piecewise constant: the derivative is zero */
    bool is_view; /* the result is operand 0 reshaped; run only copies */
};

/* Adds an operation and returns its first result. `options` is NULL or
 * about.options_size bytes, which are copied. Identical nodes are shared. */
TALLY_API tally_node *tally_apply(tally_graph *g, const tally_operation *op,
                                  const void *options, size_t operands,
                                  tally_node *const *x);

/* Records an error message, prefixed by the name from tally_graph_name, unless the
 * graph already has one. Returns an empty node, which a `define` can return. */
TALLY_API tally_node *tally_graph_refuse(tally_graph *g, tally_status status,
                                         const char *format, ...) TALLY_PRINTF(3, 4);

/* ---- building a graph ---- */

/* Returns NULL if out of memory. */
TALLY_API tally_graph *tally_graph_open(tally_mode mode);
TALLY_API void tally_graph_close(tally_graph *g);
TALLY_API tally_mode tally_graph_mode(const tally_graph *g);

/* Sets the compute type; call it before adding a matrix multiplication. The default is
 * TALLY_COMPUTE_FLOAT. */
TALLY_API void tally_graph_compute_in(tally_graph *g, tally_compute compute);
TALLY_API tally_compute tally_graph_compute(const tally_graph *g);

/* Simulates another number format under TALLY_COMPUTE_FLOAT: the operands of matrix
 * multiplications pass through `round`, which converts n values. `options` is borrowed.
 * Call it before adding a matrix multiplication. */
typedef void tally_rounding(const void *options, const tally_real *x, size_t n,
                            tally_real *to);
TALLY_API void tally_graph_round_by(tally_graph *g, tally_rounding *round,
                                    const void *options);

/* Sets the prefix of later error messages, as in "layer conv2: ". The string is
 * borrowed; NULL removes the prefix. */
TALLY_API void tally_graph_name(tally_graph *g, const char *who);

/* An input that is read from pass->input[slot] + offset, and the labels from
 * pass->classes. */
TALLY_API tally_node *tally_input(tally_graph *g, size_t slot, size_t offset,
                                  tally_shape shape);
TALLY_API tally_node *tally_classes(tally_graph *g); /* one label per sample */
/* Labels for samples that have `each` of them, such as one per token. The node has one
 * row per label. */
TALLY_API tally_node *tally_classes_each(tally_graph *g, size_t each);

/* A buffer at pass->buffers + offset, such as a running statistic, and its next value,
 * which is stored at the end of the pass. tally_update has no effect unless the mode is
 * TALLY_TRAINS. */
TALLY_API tally_node *tally_buffer(tally_graph *g, size_t offset, tally_shape shape);
TALLY_API void tally_update(tally_graph *g, tally_node *buffer, tally_node *next);

/* Stores the node at pass->output[slot] + offset. */
TALLY_API void tally_output(tally_graph *g, tally_node *node, size_t slot,
                            size_t offset);

/* ---- operations ---- */

/* Elementwise operations, with NumPy's broadcasting. */
TALLY_API tally_node *tally_constant(tally_graph *g, double value);
TALLY_API tally_node *tally_add(tally_graph *g, tally_node *a, tally_node *b);
TALLY_API tally_node *tally_sub(tally_graph *g, tally_node *a, tally_node *b);
TALLY_API tally_node *tally_mul(tally_graph *g, tally_node *a, tally_node *b);
TALLY_API tally_node *tally_div(tally_graph *g, tally_node *a, tally_node *b);
TALLY_API tally_node *tally_times(tally_graph *g, tally_node *x, double factor);
TALLY_API tally_node *tally_plus(tally_graph *g, tally_node *x, double shift);
TALLY_API tally_node *tally_power(tally_graph *g, tally_node *x, double exponent);
TALLY_API tally_node *tally_exp(tally_graph *g, tally_node *x);
TALLY_API tally_node *tally_log(tally_graph *g, tally_node *x);
TALLY_API tally_node *tally_tanh(tally_graph *g, tally_node *x);
TALLY_API tally_node *tally_erf(tally_graph *g, tally_node *x);
/* 1 where x > 0, else 0; 1 / (1 + e^-x); x where x > 0, else 0. */
TALLY_API tally_node *tally_positive(tally_graph *g, tally_node *x);
TALLY_API tally_node *tally_logistic(tally_graph *g, tally_node *x);
TALLY_API tally_node *tally_relu(tally_graph *g, tally_node *x);

/* Matrix multiplication over the last two dimensions, batched over the others. nt is a
 * b^T and tn is a^T b. */
TALLY_API tally_node *tally_matmul(tally_graph *g, tally_node *a, tally_node *b);
TALLY_API tally_node *tally_matmul_nt(tally_graph *g, tally_node *a, tally_node *b);
TALLY_API tally_node *tally_matmul_tn(tally_graph *g, tally_node *a, tally_node *b);
/* x rounded by the function from tally_graph_round_by, or x if there is none. Apply it
 * to the operands of custom operations that multiply matrices. */
TALLY_API tally_node *tally_rounded(tally_graph *g, tally_node *x);

/* The dimensions to reduce, such as TALLY_SIZE(0) | TALLY_SIZE(2). They are kept with
 * size 1. */
#define TALLY_SIZE(i) (1u << (i))
#define TALLY_LAST    (1u << 31) /* the last dimension */
#define TALLY_ALL     (~0u)      /* the result is a scalar */
TALLY_API tally_node *tally_sum_over(tally_graph *g, tally_node *x, unsigned sizes);
TALLY_API tally_node *tally_mean_over(tally_graph *g, tally_node *x, unsigned sizes);
/* The maximum along one dimension, which is kept with size 1. */
TALLY_API tally_node *tally_top(tally_graph *g, tally_node *x, size_t axis);

/* spread broadcasts x. reshape keeps the order of the elements and the sample set.
 * permute makes dimension order[i] of x dimension i; the batch dimension stays
 * first. */
TALLY_API tally_node *tally_spread(tally_graph *g, tally_node *x, tally_shape shape);
TALLY_API tally_node *tally_reshape(tally_graph *g, tally_node *x, tally_shape shape);
TALLY_API tally_node *tally_permute(tally_graph *g, tally_node *x, const size_t *order);
/* slice takes `count` entries from index `first` along `axis`. pad is its adjoint: it
 * surrounds x with zeros. */
TALLY_API tally_node *tally_slice(tally_graph *g, tally_node *x, size_t axis,
                                  size_t first, size_t count);
TALLY_API tally_node *tally_pad(tally_graph *g, tally_node *x, size_t axis,
                                size_t first, size_t count);

/* The one-hot encoding of the labels, samples × classes. With classes = 1 the labels
 * are regression targets and are returned as numbers. */
TALLY_API tally_node *tally_one_hot(tally_graph *g, tally_node *labels, size_t classes);

/* Dropout: keeps each element with probability `keep` and scales it by 1 / keep, for 0
 * < keep <= 1. Groups of `alike` consecutive elements of a sample share one random
 * draw; with 0, the whole batch does. The mask does not depend on the ranks or the
 * micro-batches, and the masks of a graph are independent. Returns x in evaluation
 * mode. */
TALLY_API tally_node *tally_mask(tally_graph *g, tally_node *x, double keep,
                                 size_t alike);

/* Scalars of the current pass: the number of samples in a set, and pass->weight. */
TALLY_API tally_node *tally_row_count(tally_graph *g, size_t set);
TALLY_API tally_node *tally_weight(tally_graph *g);

/* x with its gradient stopped. */
TALLY_API tally_node *tally_stop(tally_graph *g, tally_node *x);
/* The all-reduce sum of x over the ranks that run this pass. */
TALLY_API tally_node *tally_ranks_sum(tally_graph *g, tally_node *x);

/* ---- derivatives ---- */

/* Reverse mode: dx[i] <- the gradient of <y, seed> with respect to at[i], with the
 * shape of at[i]. A NULL seed means 1. The nodes `at` are treated as independent
 * variables. */
TALLY_API void tally_gradient(tally_graph *g, tally_node *y, tally_node *seed,
                              size_t count, tally_node *const *at, tally_node **dx);

/* Forward mode: dy[k] <- the directional derivative of y[k] when each at[i] changes
 * along v[i]. */
TALLY_API void tally_tangent(tally_graph *g, size_t results, tally_node *const *y,
                             size_t count, tally_node *const *at, tally_node *const *v,
                             tally_node **dy);

/* ---- execution ---- */

/* Called when a slice of the gradient is final, so that its communication can overlap
 * the rest of the backward pass. */
typedef struct tally_listener {
    tally_status (*ready)(void *context, tally_span s); /* may be NULL */
    void *context;
} tally_listener;

enum { TALLY_SETS_MOST = 4, TALLY_SLOTS_MOST = 8 };

/* The arguments of one execution of a plan. */
struct tally_graph_pass {
    size_t count[TALLY_SETS_MOST]; /* samples in sets 1, 2, ...; at most the plan's */
    const tally_real *input[TALLY_SLOTS_MOST];
    tally_real *output[TALLY_SLOTS_MOST];
    tally_real *buffers;
    const int32_t *classes;  /* labels of set 1 */
    bool adds;               /* accumulate into the outputs (micro-batches) */
    double weight;           /* of a sample in the loss: 1 / global batch size */
    tally_listener listener; /* gets the slices of output[0], last first */
    /* All-reduce of v, bit-identical on all ranks. NULL on a single rank. */
    tally_status (*sum)(void *context, double *v, size_t n);
    void *context;
    void *score; /* where loss kernels accumulate their metrics */
    /* Random masks depend only on the seed, the step and these global indices of the
     * samples of set 1, and so not on the ranks or the micro-batches. */
    const uint64_t *rows; /* NULL: 0, 1, ... */
    uint64_t seed, step;
};

typedef struct tally_graph_plan tally_graph_plan;

/* Plans for at most `rows` samples in every set, or returns the graph's first error.
 * The graph is borrowed until the plan is closed. */
TALLY_API tally_status tally_graph_plan_open(tally_graph_plan **plan, tally_graph *g,
                                             size_t rows);
TALLY_API void tally_graph_plan_close(tally_graph_plan *plan);
TALLY_API tally_status tally_graph_plan_run(tally_graph_plan *plan,
                                            const tally_graph_pass *pass);

#ifdef __cplusplus
}
#endif
#endif
