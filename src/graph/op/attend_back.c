/* attend_back.c — the gradient of attend.c; it recomputes the scores.
 *
 *     p[i][j] = exp(s[i][j] - l[i]),  e[i][j] = p[i][j] (<dy[i], v[j]> - <dy[i], y[i]>)
 *     dq[i] = sum of e[i][j] k[j] / sqrt(D),  dk[j] = sum of e[i][j] q[i] / sqrt(D)
 *     dv[j] = sum of p[i][j] dy[i]
 *
 * Dao et al., FlashAttention, 2022, arXiv:2205.14135, algorithm 4 in appendix B.
 * Operands: the input of attend, its results y and l, and dy. */

#include "graph/op/heads.h"
#include "kernels/vector/exp_negative.h"

#include <math.h>

/* The workspace of one head: matrices of positions × width (transposed if the name ends
 * in t), and two blocks of scores. */
typedef struct room {
    tally_real *q, *k, *kt, *vt, *dy, *dq, *dk, *dv, *p, *e;
} room;

static room workspace_of(const tally_heads *h, tally_real *at)
{
    size_t matrix = h->padded_length * h->padded;

    return (room){at,
                  at + matrix,
                  at + 2 * matrix,
                  at + 3 * matrix,
                  at + 4 * matrix,
                  at + 5 * matrix,
                  at + 6 * matrix,
                  at + 7 * matrix,
                  at + 8 * matrix,
                  at + 8 * matrix + TALLY_QUERIES * h->padded_length};
}

static size_t workspace_bytes(const tally_call *c)
{
    tally_heads h = tally_heads_of(c);

    return (8 * h.padded_length * h.padded + 2 * TALLY_QUERIES * h.padded_length) *
           sizeof(tally_real);
}

/* p <- exp(s - l) for the first n, and 0 up to end; e <- p (e - along). */
static void softmax_gradient(tally_real *p, tally_real *e, size_t n, size_t end,
                             tally_real l, tally_real along)
{
    for (size_t j = n; j < end; j++)
        p[j] = -(tally_real)INFINITY;
    for (size_t j = 0; j < end; j += TALLY_LANES) {
        tally_lanes power =
            tally_lanes_exp_negative(tally_lanes_load(p + j, TALLY_LANES) - l);
        tally_lanes slope = tally_lanes_load(e + j, TALLY_LANES) - along;

        tally_lanes_store(power, p + j, TALLY_LANES);
        tally_lanes_store(power * slope, e + j, TALLY_LANES);
    }
}

/* Positions [first, first + TALLY_QUERIES) of one head.  y and l point to position
 * 0. */
static void backward_block(const tally_heads *h, const room *r, size_t first,
                           const tally_real *y, const tally_real *l)
{
    size_t end = first + TALLY_QUERIES, left = h->length - first, w = h->padded;
    const tally_real *q = r->q + first * w, *dy = r->dy + first * w;
    tally_factor p = {r->p, 1, h->padded_length}, e = {r->e, 1, h->padded_length};

    tally_multiply(TALLY_QUERIES, end, h->width, (tally_factor){q, w, 1}, r->kt,
                   h->padded_length, false, r->p, h->padded_length);
    tally_multiply(TALLY_QUERIES, end, h->width, (tally_factor){dy, w, 1}, r->vt,
                   h->padded_length, false, r->e, h->padded_length);
    for (size_t i = 0; i < TALLY_QUERIES; i++) {
        size_t place = first + i, at = i * h->padded_length;

        if (i < left)
            softmax_gradient(r->p + at, r->e + at, place + 1, end, l[place * h->heads],
                             tally_sum_across(dy + i * w,
                                              y + place * h->heads * h->width,
                                              h->width));
        else
            memset(r->p + at, 0, end * sizeof *r->p),
                memset(r->e + at, 0, end * sizeof *r->e);
    }
    tally_multiply(TALLY_QUERIES, w, end, (tally_factor){r->e, h->padded_length, 1},
                   r->k, w, false, r->dq + first * w, w);
    tally_multiply(end, w, TALLY_QUERIES, e, q, w, true, r->dk, w);
    tally_multiply(end, w, TALLY_QUERIES, p, dy, w, true, r->dv, w);
}

static void put_back(const tally_heads *h, const tally_real *from, tally_real factor,
                     size_t step, tally_real *to)
{
    for (size_t i = 0; i < h->length; i++)
        for (size_t k = 0; k < h->width; k++)
            to[i * step + k] = factor * from[i * h->padded + k];
}

static tally_status run(const tally_call *c)
{
    tally_heads h = tally_heads_of(c);
    room r = workspace_of(&h, c->room);
    size_t all = h.heads * h.width, step = 3 * all;
    tally_real scale = (tally_real)(1 / sqrt((double)h.width));

    for (size_t row = 0; row < h.rows; row++)
        for (size_t head = 0; head < h.heads; head++) {
            size_t at = row * h.length * step + head * h.width;
            size_t from = row * h.length * all + head * h.width;
            const tally_real *x = c->x[0]->at + at;
            tally_real *dx = c->y[0]->at + at;

            tally_head_copy(&h, x, step, scale, r.q);
            tally_head_copy(&h, x + all, step, 1, r.k);
            tally_head_transpose(&h, x + all, step, r.kt);
            tally_head_transpose(&h, x + 2 * all, step, r.vt);
            tally_head_copy(&h, c->x[3]->at + from, all, 1, r.dy);
            memset(r.dk, 0, 2 * h.padded_length * h.padded * sizeof *r.dk); /* and dv */
            for (size_t i = 0; i < h.length; i += TALLY_QUERIES)
                backward_block(&h, &r, i, c->x[1]->at + from,
                               c->x[2]->at + row * h.length * h.heads + head);
            put_back(&h, r.dq, scale, step, dx);
            put_back(&h, r.dk, 1, step, dx + all);
            put_back(&h, r.dv, 1, step, dx + 2 * all);
        }
    return TALLY_OK;
}

/* The derivative of the definition of y. */
static void define(tally_graph *g, const tally_node *dx, tally_node **to)
{
    tally_node *x = dx->x[0], *defined[2] = {NULL};

    tally_op_attend.define(g, tally_apply(g, &tally_op_attend, dx->options, 1, &x),
                           defined);
    tally_gradient(g, defined[0], dx->x[3], 1, &x, to);
}

const tally_operation tally_op_attend_back = {
    .about = {.name = "attend_back",
              .brief = "gradient of attend",
              .options_size = sizeof(tally_attend_options)},
    .run = run,
    .define = define,
    .room = workspace_bytes,
};
