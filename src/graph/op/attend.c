/* attend.c — causal multi-head self-attention.
 *
 *     in each head:  s[i][j] = <q[i], k[j]> / sqrt(D),  D: the head's width
 *     l[i] = ln sum over j <= i of exp s[i][j]
 *     y[i] = sum over j <= i of exp(s[i][j] - l[i]) v[j]
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, equation 1, masked
 * as in section 3.2.3.  As in Dao et al., FlashAttention, 2022, arXiv:2205.14135, only
 * l is saved and the backward pass recomputes s, so memory is linear in the sequence
 * length.
 *
 * Operand: batch × positions × (q, k, v of all heads).  Results: y, and l for each
 * sample, position and head.
 *
 * With a KV cache (capacity > 0) the rows are consecutive tokens of one sequence, each of
 * length 1.  Two more operands hold their positions and the cache.  The operation appends
 * their keys and values to the cache, and attends to all positions up to each token.  This
 * mode has no derivative. */

#include "graph/op/attend.h"

#include "graph/op/heads.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/exp_negative.h"

#include <math.h>

enum { QKV, POSITIONS, CACHE };

static void shape(tally_graph *g, tally_node *y)
{
    const size_t heads = ((const tally_attend_options *)y->options)->heads;
    const tally_shape *x = &y->x[0]->shape;

    if (x->count != 3 || !x->set || x->size[2] % (3 * heads) != 0) {
        tally_graph_refuse(g, TALLY_MISMATCH,
                           "%zu attention heads do not divide the %zu query, key and "
                           "value features",
                           heads, x->size[x->count - 1]);
        return;
    }
    y[0].shape = y[1].shape = *x;
    y[0].shape.size[2] = x->size[2] / 3;
    y[1].shape.size[2] = heads;
}

/* s[0..n) <- exp(s - max s), and 0 in [n, end).  *sum <- their sum.  Returns the
 * log-sum-exp of the original scores. */
static double exponentials(tally_real *s, size_t n, size_t end, tally_real *sum)
{
    tally_real most = s[0];
    tally_lanes part[TALLY_PARTS] = {{0}}, top = most - (tally_lanes){0};

    for (size_t j = n; j < end; j++)
        s[j] = -(tally_real)INFINITY;
    for (size_t j = 0; j < end; j += TALLY_LANES) {
        tally_lanes v = tally_lanes_load(s + j, TALLY_LANES);

        top = tally_lanes_choose(v > top, v, top);
    }
    for (size_t k = 0; k < TALLY_LANES; k++)
        if (top[k] > most) most = top[k];
    for (size_t j = 0; j < end; j += TALLY_STRIDE)
        for (size_t k = 0; k < TALLY_PARTS; k++) {
            tally_real *at = s + j + k * TALLY_LANES;
            tally_lanes power =
                tally_lanes_exp_negative(tally_lanes_load(at, TALLY_LANES) - most);

            part[k] += power;
            tally_lanes_store(power, at, TALLY_LANES);
        }
    *sum = tally_add_parts(part);
    return (double)most + log((double)*sum);
}

/* The matrices of one head.  k and v are in the workspace, or in the KV cache. */
typedef struct workspace {
    tally_real *q, *k, *v; /* k is transposed: width × stride */
    tally_real *s, *y;     /* the scores and the output of one block of queries */
    size_t stride;         /* of the rows of k and s */
    size_t start;          /* the position of the first query */
} workspace;

static size_t stride_of(const tally_call *c, const tally_heads *h)
{
    const tally_attend_options *o = c->options;

    return o->capacity ? tally_attend_padded(o->capacity) : h->padded_length;
}

static workspace workspace_of(const tally_call *c, const tally_heads *h)
{
    const size_t matrix = h->padded_length * h->padded;
    tally_real *q = c->room, *y = q + 3 * matrix;

    return (workspace){.q = q,
                       .k = q + matrix,
                       .v = q + 2 * matrix,
                       .y = y,
                       .s = y + TALLY_QUERIES * h->padded,
                       .stride = stride_of(c, h)};
}

static size_t workspace_bytes(const tally_call *c)
{
    tally_heads h = tally_heads_of(c);

    return (3 * h.padded_length * h.padded +
            TALLY_QUERIES * (stride_of(c, &h) + h.padded)) *
           sizeof(tally_real);
}

/* c <- a b for any number of rows; a is row-major. */
static void multiply(tally_product p, const tally_real *a, size_t row_a,
                     const tally_real *b, size_t row_b, tally_real *c, size_t row_c)
{
    const size_t tiled = p.rows / 8 * 8;

    tally_multiply(tiled, p.columns, p.inner, (tally_factor){a, row_a, 1}, b, row_b,
                   false, c, row_c);
    for (size_t i = tiled; i < p.rows; i++) {
        const tally_factor row = {a + i * row_a, row_a, 1};
        size_t j = 0;

        for (; j + 4 * TALLY_LANES <= p.columns; j += 4 * TALLY_LANES)
            tally_tile(1, 4, p.inner, row, b + j, row_b, false, c + i * row_c + j,
                       row_c);
        for (; j < p.columns; j += TALLY_LANES)
            tally_tile(1, 1, p.inner, row, b + j, row_b, false, c + i * row_c + j,
                       row_c);
    }
}

/* The block of queries from `first` on, of one head.  y and l point to query 0. */
static void attend(const tally_heads *h, const workspace *r, size_t first,
                   tally_real *y, tally_real *l)
{
    const size_t left = h->length - first;
    const size_t count = left < TALLY_QUERIES ? left : TALLY_QUERIES;
    const size_t keys = r->start + first + count, end = tally_attend_padded(keys);

    multiply((tally_product){count, end, h->width}, r->q + first * h->padded, h->padded,
             r->k, r->stride, r->s, r->stride);
    for (size_t i = 0; i < count; i++) {
        tally_real sum, *s = r->s + i * r->stride;
        double log_sum = exponentials(s, r->start + first + i + 1, end, &sum);

        if (l) l[(first + i) * h->heads] = (tally_real)log_sum;
        for (size_t j = 0; j < end; j++)
            s[j] /= sum;
    }
    multiply((tally_product){count, h->padded, keys}, r->s, r->stride, r->v, h->padded,
             r->y, h->padded);
    for (size_t i = 0; i < count; i++)
        memcpy(y + (first + i) * h->heads * h->width, r->y + i * h->padded,
               h->width * sizeof *y);
}

/* Points r at the cache of a head, and appends the keys k and values v of this call. */
static void append(const tally_call *c, tally_heads h, size_t head, const tally_real *k,
                   const tally_real *v, workspace *r)
{
    const size_t step = 3 * h.heads * h.width;

    r->start = (size_t)c->x[POSITIONS]->at[0];
    r->k = c->x[CACHE]->at + head * tally_attend_head_cache(c->options, h.width);
    r->v = r->k + h.width * r->stride;
    for (size_t i = 0; i < h.length; i++)
        for (size_t d = 0; d < h.width; d++)
            r->k[d * r->stride + r->start + i] = k[i * step + d];
    h.padded_length = h.length; /* no padding after the last position */
    tally_head_copy(&h, v, step, 1, r->v + r->start * h.padded);
}

static tally_status run(const tally_call *c)
{
    const tally_attend_options *o = c->options;
    tally_heads h = tally_heads_of(c);
    workspace r = workspace_of(c, &h);
    size_t all = h.heads * h.width, step = 3 * all;

    for (size_t row = 0; row < h.rows && h.length > 0; row++)
        for (size_t head = 0; head < h.heads; head++) {
            const tally_real *x =
                c->x[QKV]->at + row * h.length * step + head * h.width;
            tally_real *y = c->y[0]->at + row * h.length * all + head * h.width;
            tally_real *l = c->y[1]->at;

            if (l) l += row * h.length * h.heads + head;
            tally_head_copy(&h, x, step, (tally_real)(1 / sqrt((double)h.width)), r.q);
            if (o->capacity) {
                append(c, h, head, x + all, x + 2 * all, &r);
            } else {
                tally_head_transpose(&h, x + all, step, r.k);
                tally_head_copy(&h, x + 2 * all, step, 1, r.v);
            }
            for (size_t i = 0; i < h.length; i += TALLY_QUERIES)
                attend(&h, &r, i, y, l);
        }
    return TALLY_OK;
}

/* Makes the graph fail if y has a KV cache. */
static bool refuses_cache(tally_graph *g, const tally_node *y)
{
    if (!((const tally_attend_options *)y->options)->capacity) return false;
    tally_graph_refuse(g, TALLY_UNSUPPORTED,
                       "attention with a KV cache has no derivative or definition");
    return true;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *x[] = {y->x[0], y, y + 1, dy[0]};

    if (refuses_cache(g, y)) return;
    if (dy[1]) {
        tally_graph_refuse(
            g, TALLY_UNSUPPORTED,
            "the saved softmax statistics of attention have no derivative");
        return;
    }
    dx[0] = tally_apply(g, &tally_op_attend_back, y->options, 4, x);
}

/* batch × heads × positions × width.  part 0: queries, 1: keys, 2: values. */
static tally_node *part_of(tally_graph *g, tally_node *x, size_t heads, size_t part)
{
    size_t all = x->shape.size[2] / 3;
    tally_node *own = tally_slice(g, x, 2, part * all, all);
    tally_shape s =
        tally_rows_like(&x->shape, 3, (size_t[]){x->shape.size[1], heads, all / heads});

    return tally_permute(g, tally_reshape(g, own, s), (size_t[]){0, 2, 1, 3});
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    if (refuses_cache(g, y)) return;
    const size_t heads = ((const tally_attend_options *)y->options)->heads;
    tally_node *q = part_of(g, y->x[0], heads, 0), *k = part_of(g, y->x[0], heads, 1);
    tally_node *v = part_of(g, y->x[0], heads, 2), *s = tally_matmul_nt(g, q, k);

    if (s->shape.count != 4) return; /* the graph has an error */
    s = tally_times(g, s, 1 / sqrt((double)q->shape.size[3]));
    s = tally_apply(g, &tally_op_lower, &(double){-1e30}, 1, &s);
    tally_node *top = tally_top(g, s, 3), *power = tally_exp(g, tally_sub(g, s, top));
    tally_node *sum = tally_sum_over(g, power, TALLY_LAST);
    tally_node *taken = tally_matmul(g, tally_div(g, power, sum), v);
    tally_node *l = tally_add(g, tally_log(g, sum), top);

    to[0] =
        tally_reshape(g, tally_permute(g, taken, (size_t[]){0, 2, 1, 3}), y[0].shape);
    to[1] = tally_reshape(g, tally_permute(g, l, (size_t[]){0, 2, 1, 3}), y[1].shape);
}

const tally_operation tally_op_attend = {
    .about = {.name = "attend",
              .brief = "causal multi-head self-attention, with an optional KV cache",
              .options_size = sizeof(tally_attend_options)},
    .results = 2,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = workspace_bytes,
};
