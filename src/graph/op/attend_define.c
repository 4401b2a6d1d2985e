/* attend_define.c — attention in primitive operations, which have derivatives of any order.
 *
 *     whole sequences    scores: batch × heads × positions × positions, by matmul.c
 *     packed tokens      scores: tokens × heads × distance to the key, by band.c
 *
 * Unlike the kernel, it stores all scores. */

#include "graph/graph.h"
#include "graph/op/attend.h"
#include "graph/op/op.h"

enum { QUERIES, KEYS, VALUES };

static const double masked = -1e30;

/* batch × positions × query heads × width; a shared head is repeated. */
static tally_node *part_of(tally_graph *g, const tally_node *y, size_t part)
{
    const tally_attend_options *o = y->options;
    const tally_shape *s = &y->x[0]->shape;
    const size_t width = tally_attend_width(o, s), length = s->size[1];
    const size_t heads = part == QUERIES ? o->heads : tally_attend_kv_heads(o);
    const size_t first = part == QUERIES ? 0 : o->heads + (part - KEYS) * heads;
    tally_node *x = tally_slice(g, y->x[0], 2, first * width, heads * width);

    if (heads < o->heads) {
        size_t sizes[] = {length * heads, 1, width};

        x = tally_reshape(g, x, tally_rows_like(s, 3, sizes));
        sizes[1] = o->heads / heads;
        x = tally_spread(g, x, tally_rows_like(s, 3, sizes));
    }
    return tally_reshape(g, x,
                         tally_rows_like(s, 3, (size_t[]){length, o->heads, width}));
}

/* Returns the softmax along axis 3; *log_sum <- the log-sum-exp. */
static tally_node *softmax(tally_graph *g, tally_node *s, tally_node **log_sum)
{
    tally_node *top = tally_top(g, s, 3), *power = tally_exp(g, tally_sub(g, s, top));
    tally_node *sum = tally_sum_over(g, power, TALLY_LAST);
    tally_node *p = tally_div(g, power, sum);

    *log_sum = tally_add(g, tally_log(g, sum), top);
    return p;
}

static tally_node *swap_heads(tally_graph *g, tally_node *x)
{
    return tally_permute(g, x, (size_t[]){0, 2, 1, 3});
}

static void define_whole(tally_graph *g, const tally_node *y, double scale,
                         tally_node **to)
{
    const tally_attend_options *o = y->options;
    tally_node *q = swap_heads(g, part_of(g, y, QUERIES));
    tally_node *k = swap_heads(g, part_of(g, y, KEYS));
    tally_node *v = swap_heads(g, part_of(g, y, VALUES));
    tally_node *s = tally_times(g, tally_matmul_nt(g, q, k), scale), *l;

    s = tally_soft_cap(g, s, o->cap);
    if (!o->bidirectional)
        s = tally_apply(g, &tally_op_lower, &(tally_lower_options){masked, o->window},
                        1, &s);
    if (g->status) return;
    to[0] = swap_heads(g, tally_matmul(g, softmax(g, s, &l), v));
    to[1] = swap_heads(g, l);
}

static void define_packed(tally_graph *g, const tally_node *y, double scale,
                          tally_node **to)
{
    const tally_attend_options *o = y->options;
    const size_t width = o->window && o->window < o->longest ? o->window : o->longest;
    const size_t ahead = o->bidirectional ? width - 1 : 0;
    const tally_band_options scores = {TALLY_BAND_SCORES, width + ahead, ahead};
    tally_node *q = part_of(g, y, QUERIES), *k = part_of(g, y, KEYS),
               *positions = y->x[1];
    tally_node *one = tally_spread(g, tally_constant(g, 1),
                                   tally_rows_like(&y->shape, 3, (size_t[]){1, 1, 1}));
    tally_node *seen = tally_positive(g, tally_band(g, scores, one, one, positions));
    tally_node *s = tally_times(g, tally_band(g, scores, q, k, positions), scale);

    s = tally_soft_cap(g, s, o->cap);
    s = tally_add(g, s, tally_times(g, tally_plus(g, seen, -1), -masked));
    if (g->status) return;
    tally_node *p = softmax(g, s, &to[1]);

    to[0] = tally_band(g, (tally_band_options){TALLY_BAND_MIX, scores.width, ahead}, p,
                       part_of(g, y, VALUES), positions);
}

void tally_attend_define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_attend_options *o = y->options;
    const double scale = tally_attend_scale(o, tally_attend_width(o, &y->x[0]->shape));

    (o->longest ? define_packed : define_whole)(g, y, scale, to);
    for (size_t k = 0; k < 2 && !g->status; k++)
        to[k] = tally_reshape(g, to[k], y[k].shape);
}
