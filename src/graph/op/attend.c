/* attend.c — each place of a text takes in what it asks for of itself and those before.
 *
 *     of each head:  s[i][j] = <q[i], k[j]> / sqrt(D),  D: its width
 *     l[i] = ln sum over j <= i of exp s[i][j]
 *     y[i] = sum over j <= i of exp(s[i][j] - l[i]) v[j]
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, equation 1, masked
 * as in section 3.2.3.  As Dao et al., FlashAttention, 2022, arXiv:2205.14135, have it,
 * l alone is kept, and the slopes find s again: memory grows with the places, not with
 * their square.
 *
 * Operand: rows × places × (q, k, v of all heads).  Results: y, and l of each row, place
 * and head. */

#include "graph/op/heads.h"
#include "kernels/vector/exp_negative.h"

#include <math.h>

static void shape(tally_graph *g, tally_node *y)
{
    const size_t *heads = y->options;
    const tally_shape *x = &y->x[0]->shape;

    if (x->count != 3 || !x->set || x->size[2] % (3 * *heads) != 0) {
        tally_graph_refuse(g, TALLY_MISMATCH, "%zu heads do not share %zu values",
                           *heads, x->size[x->count - 1]);
        return;
    }
    y[0].shape = y[1].shape = *x;
    y[0].shape.size[2] = x->size[2] / 3;
    y[1].shape.size[2] = *heads;
}

/* s[0..n) <- exp(s - its largest), and 0 in [n, end); returns the logarithm of what they
 * add up to before the largest is taken away, and *sum after. */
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

/* What one head works in: its matrices, a strip of scores and one of results. */
typedef struct room {
    tally_real *q, *k, *v, *s, *y;
} room;

static room cut(const tally_heads *h, tally_real *at)
{
    size_t matrix = h->deep * h->padded;

    return (room){at, at + matrix, at + 2 * matrix, at + 3 * matrix,
                  at + 3 * matrix + TALLY_QUERIES * h->deep};
}

static size_t room_for(const tally_call *c)
{
    tally_heads h = tally_heads_of(c);

    return (3 * h.deep * h.padded + TALLY_QUERIES * (h.deep + h.padded)) *
           sizeof(tally_real);
}

/* Places [first, first + TALLY_QUERIES) of one head.  y, l: of its first place. */
static void attend(const tally_heads *h, const room *r, size_t first, tally_real *y,
                   tally_real *l)
{
    size_t end = first + TALLY_QUERIES, left = h->places - first;

    tally_multiply(TALLY_QUERIES, end, h->width,
                   (tally_factor){r->q + first * h->padded, h->padded, 1}, r->k,
                   h->deep, false, r->s, h->deep);
    for (size_t i = 0; i < TALLY_QUERIES && i < left; i++) {
        tally_real sum, *s = r->s + i * h->deep;
        double all = exponentials(s, first + i + 1, end, &sum);

        if (l) l[(first + i) * h->heads] = (tally_real)all;
        for (size_t j = 0; j < end; j++)
            s[j] /= sum;
    }
    tally_multiply(TALLY_QUERIES, h->padded, end, (tally_factor){r->s, h->deep, 1},
                   r->v, h->padded, false, r->y, h->padded);
    for (size_t i = 0; i < TALLY_QUERIES && i < left; i++)
        memcpy(y + (first + i) * h->heads * h->width, r->y + i * h->padded,
               h->width * sizeof *y);
}

static tally_status run(const tally_call *c)
{
    tally_heads h = tally_heads_of(c);
    room r = cut(&h, c->room);
    size_t all = h.heads * h.width, step = 3 * all;

    for (size_t row = 0; row < h.rows; row++)
        for (size_t head = 0; head < h.heads; head++) {
            const tally_real *x = c->x[0]->at + row * h.places * step + head * h.width;
            tally_real *y = c->y[0]->at + row * h.places * all + head * h.width;
            tally_real *l = c->y[1]->at;

            if (l) l += row * h.places * h.heads + head;
            tally_head_copy(&h, x, step, (tally_real)(1 / sqrt((double)h.width)), r.q);
            tally_head_turn(&h, x + all, step, r.k);
            tally_head_copy(&h, x + 2 * all, step, 1, r.v);
            for (size_t i = 0; i < h.places; i += TALLY_QUERIES)
                attend(&h, &r, i, y, l);
        }
    return TALLY_OK;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *x[] = {y->x[0], y, y + 1, dy[0]};

    if (dy[1]) {
        tally_graph_refuse(g, TALLY_UNSUPPORTED,
                           "the statistics of attention have no derivative");
        return;
    }
    dx[0] = tally_apply(g, &tally_op_attend_back, y->options, 4, x);
}

/* rows × heads × places × width, of part 0 the queries, 1 the keys, 2 the values. */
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
    const size_t heads = *(const size_t *)y->options;
    tally_node *q = part_of(g, y->x[0], heads, 0), *k = part_of(g, y->x[0], heads, 1);
    tally_node *v = part_of(g, y->x[0], heads, 2), *s = tally_matmul_nt(g, q, k);

    if (s->shape.count != 4) return; /* the graph has refused something */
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
              .brief = "each place takes in what it asks for of those before",
              .options_size = sizeof(size_t)},
    .results = 2,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = room_for,
};
