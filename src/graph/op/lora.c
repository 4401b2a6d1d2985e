/* lora.c — both multiplications of an adapter of low rank, in one pass over the tokens.
 *
 *     t = scale x P^T,  y = t Q^T + c        or        t = scale x P,  y = t Q + c
 *
 * The gradient of x in one form is the other form of dy, with P and Q exchanged.
 * Operands: x, P, Q, and optionally c.  Results: y, t. */

#include "graph/op/low_rank.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"

enum { X, P, Q, C };

enum {
    STRIPE = 16,
    BLOCK = 64
}; /* tokens: threads share stripes; a block stays cached */

static void shape(tally_graph *g, tally_node *y)
{
    const bool nt = ((const tally_lora_options *)y->options)->form == TALLY_MATMUL_NT;
    const tally_shape *x = &y->x[X]->shape, *p = &y->x[P]->shape, *q = &y->x[Q]->shape;

    if (p->count != 2 || q->count != 2 || tally_last_size(x) != p->size[nt] ||
        p->size[!nt] != q->size[nt]) {
        tally_graph_refuse_pair(g, "cannot be multiplied by", x, p);
        return;
    }
    y[0].shape = y[1].shape = *x;
    y[0].shape.size[x->count - 1] = q->size[!nt];
    y[1].shape.size[x->count - 1] = p->size[!nt];
}

typedef struct job {
    const tally_lora_options *o;
    size_t tokens, in, rank, out;
    const tally_real *x, *p, *q; /* p and q: in the form NN */
    tally_real *t, *y;           /* y may be NULL */
} job;

static void multiply_stripes(const void *context, size_t first, size_t end)
{
    const job j = *(const job *)context;
    const size_t last = least(end * STRIPE, j.tokens);

    for (size_t i = first * STRIPE; i < last; i += BLOCK) {
        const size_t n = least(last - i, BLOCK);
        tally_real *t = j.t + i * j.rank;

        tally_thin_block(&(tally_thin){
            {n, j.rank, j.in},
            j.x + i * j.in, j.p, t, j.in, 1, j.rank, j.rank
        });
        for (size_t k = 0; k < n * j.rank; k++)
            t[k] *= (tally_real)j.o->scale;
        if (j.y)
            tally_thin_block(&(tally_thin){
                {n, j.out, j.rank},
                t,
                j.q,
                j.y + i * j.out,
                j.rank,
                1,
                j.out,
                j.out,
                j.o->adds
            });
    }
}

static void multiply_few(const job *j)
{
    const tally_turn turn = j->o->form == TALLY_MATMUL_NT ? TALLY_NT : TALLY_NN;

    tally_gemm_in(false, turn, (tally_product){j->tokens, j->rank, j->in}, j->x, j->p,
                  false, j->t);
    tally_vector_scale((tally_real)j->o->scale, j->t, j->tokens * j->rank, j->t);
    if (j->y)
        tally_gemm_in(false, turn, (tally_product){j->tokens, j->out, j->rank}, j->t,
                      j->q, j->o->adds, j->y);
}

static tally_status run(const tally_call *c)
{
    const size_t in = tally_last_size(&c->x[X]->shape), rank = c->x[P]->count / in;
    tally_real *p = c->room, *q = p + c->x[P]->count, *t = q + c->x[Q]->count;
    job j = {c->options,  c->x[X]->count / in,   in,
             rank,        c->x[Q]->count / rank, c->x[X]->at,
             c->x[P]->at, c->x[Q]->at,           c->y[1]->at ? c->y[1]->at : t,
             c->y[0]->at};

    if (j.y && j.o->adds && c->x[C]->at != j.y)
        tally_vector_copy(c->x[C]->at, c->y[0]->count, j.y);
    if (!tally_is_thin(rank, j.tokens)) {
        multiply_few(&j);
        return TALLY_OK;
    }
    if (j.o->form == TALLY_MATMUL_NT) {
        tally_transpose_factor(j.p, rank, in, false, p);
        tally_transpose_factor(j.q, j.out, rank, false, q);
        j.p = p;
        j.q = q;
    }
    tally_share_range((j.tokens + STRIPE - 1) / STRIPE, STRIPE * (in + j.out),
                      multiply_stripes, &j);
    return TALLY_OK;
}

static size_t workspace_bytes(const tally_call *c)
{
    return (c->x[P]->count + c->x[Q]->count + c->y[1]->count) * sizeof(tally_real);
}

/* u is the gradient of x P or x P^T.  Only a second derivative has one of t. */
static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    const tally_lora_options *o = y->options;
    const bool nt = o->form == TALLY_MATMUL_NT;
    const tally_matmul_form other = nt ? TALLY_MATMUL_NN : TALLY_MATMUL_NT;
    tally_node *d = dy[0] ? dy[0] : tally_spread(g, tally_constant(g, 0), y->shape);
    tally_node *back =
        tally_apply(g, &tally_op_lora, &(tally_lora_options){other, .scale = o->scale},
                    3, (tally_node *[]){d, y->x[Q], y->x[P]});
    tally_node *u =
        dy[1] ? tally_add(g, back + 1, tally_times(g, dy[1], o->scale)) : back + 1;
    tally_node *x = nt ? tally_recomputed(g, y->x[X], u) : y->x[X];

    dx[X] = dy[1] ? tally_low_rank_multiply(g, other, u, y->x[P]) : back;
    dx[P] = tally_apply(g, &tally_op_lora_back, NULL, 4,
                        nt ? (tally_node *[]){u, x, d, y + 1}
                           : (tally_node *[]){x, u, y + 1, d});
    dx[Q] = dx[P] + 1;
    dx[C] = dy[0];
}

static void define(tally_graph *g, const tally_node *y, tally_node **to)
{
    const tally_lora_options *o = y->options;
    const tally_matmul_form form = (tally_matmul_form)o->form;

    to[1] =
        tally_times(g, tally_low_rank_multiply(g, form, y->x[X], y->x[P]), o->scale);
    to[0] = tally_low_rank_multiply(g, form, to[1], y->x[Q]);
    if (o->adds) to[0] = tally_add(g, to[0], y->x[C]);
}

const tally_operation tally_op_lora = {
    .about = {.name = "lora",
              .brief = "both matrix multiplications of a low-rank adapter",
              .options_size = sizeof(tally_lora_options)},
    .results = 2,
    .shape = shape,
    .run = run,
    .gradient = gradient,
    .define = define,
    .room = workspace_bytes,
    .over = {TALLY_SIZE(C)},
};
