/* op.h — the tables of all operations, and the options that several files read. */

#ifndef TALLY_GRAPH_OP_OP_H
#define TALLY_GRAPH_OP_OP_H

#include "tally/graph.h"

#include "kernels/conv/conv.h"
#include "kernels/machine/isa.h"

#define OP(name) extern const tally_operation tally_op_##name;
#include "graph/op/list.def"
#undef OP

extern tally_members tally_op_members, tally_op_members_avx2, tally_op_members_avx512;

/* Operations are compiled for each instruction set, so their shared functions are
 * inline. */

typedef enum tally_matmul_form {
    TALLY_MATMUL_NN,
    TALLY_MATMUL_NT,
    TALLY_MATMUL_TN
} tally_matmul_form;

/* Whether b, which then is a matrix of weights, is rounded by the multiplication itself in a
 * bf16 graph (graph/factor.h).  Other operands are results of half.c. */
static inline bool tally_matmul_packs(tally_matmul_form form, const tally_shape *b)
{
    return form != TALLY_MATMUL_TN && b->count == 2;
}

typedef struct tally_order {
    size_t at[TALLY_SHAPE_MOST];
} tally_order;

/* The indices [first, first + count) along an axis. */
typedef struct tally_axis_range {
    size_t axis, first, count;
} tally_axis_range;

typedef struct tally_mask_options {
    double keep;      /* the probability of keeping a value */
    size_t each;      /* values per sample */
    size_t alike;     /* consecutive values that share one decision */
    size_t number;    /* of the mask, unique in its graph */
    size_t per_batch; /* 1: all samples share the mask */
    size_t is_second; /* 1: the indices of its samples follow those of set 1 */
} tally_mask_options;

typedef struct tally_rounded_options {
    tally_rounding *round;
    const void *options;
} tally_rounded_options;

/* ---- images: batch × height × width × channels ---- */

typedef struct tally_window_options {
    tally_sliding sliding;
    double fill; /* the value of the padding */
} tally_window_options;

typedef struct tally_convolve_options {
    tally_conv conv;
    size_t part;     /* a tally_conv_part */
    size_t has_bias; /* 1: the forward form has a third operand */
} tally_convolve_options;

typedef struct tally_max_pool_options {
    tally_sliding sliding;
    size_t has_relu; /* 1: a ReLU is fused in front */
} tally_max_pool_options;

typedef struct tally_avg_pool_options {
    tally_sliding sliding;
    size_t inside;     /* 1: the mean excludes the padding */
    size_t transposed; /* 1: the transpose */
} tally_avg_pool_options;

/* What is fused after a batch norm. */
typedef enum tally_norm_ending {
    TALLY_ENDS_ALONE,
    TALLY_ENDS_IN_RELU,
    TALLY_ENDS_IN_SUM /* a residual addition, then ReLU */
} tally_norm_ending;

typedef struct tally_batch_norm_options {
    double epsilon;
    size_t shared; /* 1: statistics include all ranks */
    size_t ending; /* a tally_norm_ending */
} tally_batch_norm_options;

typedef struct tally_group_norm_options {
    double epsilon;
    size_t groups; /* of equal size */
} tally_group_norm_options;

/* ---- sequences: batch × positions × values ---- */

typedef struct tally_lower_options {
    double fill;
    size_t window; /* diagonals that are kept; 0: all */
} tally_lower_options;

typedef enum tally_band_form {
    TALLY_BAND_SCORES,
    TALLY_BAND_MIX,
    TALLY_BAND_MIX_BACK
} tally_band_form;

typedef struct tally_band_options {
    size_t form;  /* a tally_band_form */
    size_t width; /* diagonals in the band */
    size_t ahead; /* of them, those that pair a token with a later one */
} tally_band_options;

static inline tally_node *tally_band(tally_graph *g, tally_band_options o,
                                     tally_node *a, tally_node *b,
                                     tally_node *positions)
{
    tally_node *x[] = {tally_rounded(g, a), tally_rounded(g, b), positions};

    return tally_apply(g, &tally_op_band, &o, 3, x);
}

static inline tally_node *tally_rms_norm(tally_graph *g, tally_node *x,
                                         tally_node *gain, double epsilon)
{
    return tally_apply(g, &tally_op_rms_norm, &epsilon, 2, (tally_node *[]){x, gain});
}

/* cap tanh(x / cap); x itself if the cap is 0. */
static inline tally_node *tally_soft_cap(tally_graph *g, tally_node *x, double cap)
{
    return cap > 0 ? tally_times(g, tally_tanh(g, tally_times(g, x, 1 / cap)), cap) : x;
}

/* Images to batch × windows down × windows across × taps × channels, and back. */
static inline tally_node *tally_window_over(tally_graph *g, tally_node *x,
                                            const tally_sliding *s, double fill)
{
    tally_window_options o = {*s, fill};

    return tally_apply(g, &tally_op_window, &o, 1, &x);
}

static inline tally_node *tally_fold(tally_graph *g, tally_node *x,
                                     const tally_sliding *s)
{
    return tally_apply(g, &tally_op_fold, s, 1, &x);
}

/* A shape with the batch axis of x, followed by `count` sizes. */
static inline tally_shape tally_rows_like(const tally_shape *x, size_t count,
                                          const size_t *sizes)
{
    tally_shape s = tally_rows_of(count, sizes);

    s.size[0] = x->size[0];
    s.set = x->set;
    return s;
}

/* The gradient rule of an operation whose derivative is the identity. */
static inline void tally_identity_gradient(tally_graph *g, tally_node *y,
                                           tally_node *const *dy, tally_node **dx)
{
    (void)g, (void)y;
    dx[0] = dy[0];
}

#endif
