/* output_loss.c — the output layer of a language model and its loss, in chunks.
 *
 *     for each chunk of the tokens that have a label:
 *         z = h W^T,   dz = weight dloss/dz,   dh = dz W,   dW += dz^T h
 *
 * The gradient is computed while the chunk's logits exist, so no multiplication is repeated:
 * there are three for a trained W and two for a frozen one.  Tokens without a label cost
 * nothing.  Soft-capped logits are z = cap tanh(h W^T / cap).
 *
 * The gradient of a preference pair has a factor that is known only after all its tokens.  It
 * scales dh afterwards.  dW needs it before, so several chunks then take a forward pass more.
 *
 * Workspace: the logits of one chunk. */

#include "model/output_loss.h"

#include "graph/factor.h"
#include "graph/op/frozen.h"
#include "kernels/vector/activation.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "model/loss/operation.h"
#include "model/loss/pairs.h"
#include "model/score.h"

#include <assert.h>
#include <math.h>
#include <string.h>

enum { H, LABELS, W }; /* operands; a frozen W is in the options instead */

/* Each chunk reads all of W, which takes as long as multiplying about 20 rows by it. */
enum { ROWS_LEAST = 256, ROWS_MOST = 1024, CHUNK_VALUES = 1 << 24 };

typedef struct output_options {
    const tally_loss *loss;
    tally_frozen w;   /* a trained one has only its shape */
    double cap;       /* of the logits; 0: none */
    net_pairs *pairs; /* NULL: the loss is the sum over the tokens */
} output_options;

typedef struct chunk {
    const tally_call *call;
    size_t classes, width;
    size_t count; /* tokens in it */
    bool differentiates;
    /* Arrays in the workspace, with an entry for each token. */
    size_t *row;
    int32_t *label;
    tally_score *score;
    tally_real *h, *z; /* dh replaces h, and dz replaces z */
    tally_real *tanh;  /* of soft-capped logits; otherwise NULL */
    /* In a bf16 graph: rounded copies, and space to pack a trained W for each turn. */
    void *half_h, *half_z, *packed[2];
    const void *w[2]; /* a trained W as the factor of TALLY_NT and of TALLY_NN */
    size_t bytes;
} chunk;

/* ---- the workspace ---- */

/* Each chunk also reads and writes all of dW, so for a trained W the logits may be as
 * large as that. */
static size_t rows_most(const chunk *k)
{
    const output_options *o = k->call->options;
    size_t rows = CHUNK_VALUES / k->classes;

    if (!o->w.at && rows < k->width) rows = k->width;
    return rows < ROWS_LEAST ? ROWS_LEAST : rows > ROWS_MOST ? ROWS_MOST : rows;
}

static void *take(chunk *k, size_t bytes)
{
    char *at = k->call->room ? (char *)k->call->room + k->bytes : NULL;

    k->bytes += (bytes + 63) / 64 * 64;
    return at;
}

static chunk chunk_of(const tally_call *c)
{
    const output_options *o = c->options;
    chunk k = {c, o->w.shape.size[0], o->w.shape.size[1]};
    size_t rows = rows_most(&k);

    if (rows > c->x[LABELS]->count) rows = c->x[LABELS]->count;
    k.row = take(&k, rows * sizeof *k.row);
    k.label = take(&k, rows * sizeof *k.label);
    k.score = take(&k, rows * sizeof *k.score);
    k.h = take(&k, rows * k.width * sizeof *k.h);
    k.z = take(&k, rows * k.classes * sizeof *k.z);
    if (o->cap > 0) k.tanh = take(&k, rows * k.classes * sizeof *k.tanh);
    if (c->compute != TALLY_COMPUTE_BF16) return k;
    k.half_h = take(&k, rows * k.width * sizeof *k.h);
    k.half_z = take(&k, rows * k.classes * sizeof *k.z);
    if (o->w.at) return k;
    k.packed[TALLY_NT] = take(&k, tally_factor_weights_bytes(c, W, TALLY_NT));
    if (tally_bf16_uses_panels())
        k.packed[TALLY_NN] = take(&k, tally_factor_weights_bytes(c, W, TALLY_NN));
    return k;
}

static size_t room(const tally_call *c)
{
    return chunk_of(c).bytes;
}

/* ---- one chunk ---- */

/* Takes up to `most` labeled tokens from row *next on. */
static void gather(chunk *k, size_t most, size_t *next)
{
    const tally_values *labels = k->call->x[LABELS];

    for (k->count = 0; k->count < most && *next < labels->count; ++*next) {
        if (labels->classes[*next] < 0) continue;
        assert(k->h); /* NULL only while the workspace is sized */
        memcpy(k->h + k->count * k->width, k->call->x[H]->at + *next * k->width,
               k->width * sizeof *k->h);
        k->label[k->count] = labels->classes[*next];
        k->row[k->count++] = *next;
    }
}

/* y <- a W^T or a W.  In a bf16 graph `half` is a, rounded; a frozen W rounds it here. */
static void multiply_by_w(const chunk *k, tally_matmul_form form, const tally_real *a,
                          void *half, tally_real *y)
{
    const output_options *o = k->call->options;
    const bool nt = form == TALLY_MATMUL_NT;
    const tally_product p = {k->count, nt ? k->classes : k->width,
                             nt ? k->width : k->classes};

    if (o->w.at) {
        tally_frozen_multiply(&(tally_frozen_matmul_options){o->w, form},
                              k->call->compute, k->count, a, half, y);
        return;
    }
    const tally_turn turn = nt ? TALLY_NT : TALLY_NN;

    tally_factor_multiply(k->call, turn, p, half ? half : a, k->w[turn], false, y);
}

static const tally_activation tanh_function = {TALLY_ACTIVATION_TANH};

/* t <- tanh(z / cap), and z <- cap t. */
static void soft_cap(tally_real *z, size_t n, double cap, tally_real *t)
{
    for (size_t i = 0; i < n; i++)
        t[i] = z[i] * (tally_real)(1 / cap);
    tally_activation_forward(&tanh_function, t, n, t);
    for (size_t i = 0; i < n; i++)
        z[i] = t[i] * (tally_real)cap;
}

static void score_rows(const void *context, size_t first, size_t end)
{
    const chunk *k = context;
    const output_options *o = k->call->options;
    const tally_loss *l = o->loss;

    for (size_t i = first; i < end; i++) {
        tally_real *z = k->z + i * k->classes;
        tally_real *t = k->tanh ? k->tanh + i * k->classes : NULL;

        if (t) soft_cap(z, k->classes, o->cap, t);
        k->score[i] = (tally_score){0};
        l->ops->score(l, z, &k->label[i], 1, k->classes, k->call->pass->weight,
                      k->differentiates ? z : NULL, &k->score[i]);
        if (t && k->differentiates)
            tally_activation_backward(&tanh_function, t, z, k->classes, z);
    }
}

/* Adds the scores in the order of the tokens, whatever the number of threads. */
static void forward(chunk *k, tally_score *total)
{
    const net_pairs *pairs = ((const output_options *)k->call->options)->pairs;

    if (k->w[TALLY_NT]) tally_factor(k->call, k->h, k->count * k->width, k->half_h);
    multiply_by_w(k, TALLY_MATMUL_NT, k->h, k->half_h, k->z);
    tally_share_range(k->count, k->classes, score_rows, k);
    for (size_t i = 0; i < k->count; i++) {
        if (pairs)
            pairs->token_loss[k->row[i]] = k->score[i].loss_sum;
        else
            tally_score_add(total, &k->score[i]);
    }
}

static void backward(const chunk *k, bool add, tally_real *dh, tally_real *dw)
{
    if (k->w[TALLY_NT]) tally_factor(k->call, k->z, k->count * k->classes, k->half_z);
    if (dw)
        tally_factor_multiply(
            k->call, TALLY_TN, (tally_product){k->classes, k->width, k->count},
            k->half_z ? k->half_z : k->z, k->half_h ? k->half_h : k->h, add, dw);
    if (!dh) return;
    multiply_by_w(k, TALLY_MATMUL_NN, k->z, k->half_z, k->h);
    for (size_t i = 0; i < k->count; i++)
        memcpy(dh + k->row[i] * k->width, k->h + i * k->width, k->width * sizeof *dh);
}

/* ---- all chunks ---- */

static size_t count_labeled(const tally_values *labels)
{
    size_t count = 0;

    for (size_t i = 0; i < labels->count; i++)
        count += labels->classes[i] >= 0;
    return count;
}

/* Chunks are of equal size. */
static void gather_chunk(chunk *k, size_t i, size_t chunks, size_t labeled,
                         size_t *next)
{
    gather(k, labeled * (i + 1) / chunks - labeled * i / chunks, next);
}

/* Returns the sum of the losses.  dh and dw may be NULL. */
static double run_chunks(const tally_call *c, tally_real *dh, tally_real *dw)
{
    net_pairs *pairs = ((const output_options *)c->options)->pairs;
    chunk k = chunk_of(c);
    const size_t labeled = count_labeled(c->x[LABELS]), most = rows_most(&k);
    const size_t chunks = (labeled + most - 1) / most;
    tally_score score = {0};

    if (dh) tally_vector_zero(c->x[H]->count, dh);
    if (dw && chunks == 0) memset(dw, 0, k.classes * k.width * sizeof *dw);
    if (!((const output_options *)c->options)->w.at) {
        k.w[TALLY_NT] = tally_factor_weights(c, W, TALLY_NT, k.packed[TALLY_NT]);
        k.w[TALLY_NN] = dh && k.packed[TALLY_NN]
                            ? tally_factor_weights(c, W, TALLY_NN, k.packed[TALLY_NN])
                            : k.w[TALLY_NT];
    }
    for (size_t i = 0, next = 0; pairs && dw && chunks > 1 && i < chunks; i++) {
        gather_chunk(&k, i, chunks, labeled, &next);
        forward(&k, &score);
    }
    k.differentiates = dh || dw;
    for (size_t i = 0, next = 0; i < chunks; i++) {
        gather_chunk(&k, i, chunks, labeled, &next);
        forward(&k, &score);
        if (pairs && dw && i == 0) net_pairs_score(pairs, true, &score);
        for (size_t t = 0; pairs && dw && t < k.count; t++)
            net_pairs_scale(pairs, k.row[t], k.z + t * k.classes, k.classes);
        if (k.differentiates) backward(&k, i > 0, dh, dw);
    }
    if (pairs && !dw) net_pairs_score(pairs, k.differentiates, &score);
    for (size_t row = 0; pairs && !dw && dh && row < c->x[LABELS]->count; row++)
        net_pairs_scale(pairs, row, dh + row * k.width, k.width);
    if (c->pass->score) tally_score_add(c->pass->score, &score);
    return score.loss_sum;
}

/* ---- the operations ---- */

static void shape_gradient(tally_graph *g, tally_node *y)
{
    (void)g;
    y[0].shape = y->x[H]->shape;
    y[1].shape = ((const output_options *)y->options)->w.shape;
}

static tally_status run_gradient(const tally_call *c)
{
    run_chunks(c, c->y[0]->at, c->y[1]->at);
    return TALLY_OK;
}

static const tally_operation output_loss_back = {
    .about = {.name = "output_loss_back", .options_size = sizeof(output_options)},
    .results = 2,
    .shape = shape_gradient,
    .run = run_gradient,
    .room = room,
};

static tally_status run_loss(const tally_call *c)
{
    *c->y[0]->at = (tally_real)(c->pass->weight * run_chunks(c, NULL, NULL));
    return TALLY_OK;
}

static void gradient(tally_graph *g, tally_node *y, tally_node *const *dy,
                     tally_node **dx)
{
    tally_node *back = tally_apply(g, &output_loss_back, y->options, y->operands, y->x);

    dx[H] = tally_mul(g, dy[0], &back[0]);
    dx[W] = tally_mul(g, dy[0], &back[1]);
}

static const tally_operation output_loss = {
    .about = {.name = "output_loss", .options_size = sizeof(output_options)},
    .shape = loss_operation_shape,
    .run = run_loss,
    .gradient = gradient,
    .room = room,
};

static tally_node *unrounded(tally_node *x)
{
    return x->op == &tally_op_half ? x->x[0] : x;
}

static const tally_node *unreshaped(const tally_node *x)
{
    while (x->op == &tally_op_reshape)
        x = x->x[0];
    return x;
}

/* If *z is cap tanh(x / cap), returns the cap and sets *z to x; otherwise returns 0. */
static double remove_cap(const tally_node **z)
{
    const tally_node *outer = *z;

    if (outer->op != &tally_op_times || outer->x[0]->op != &tally_op_tanh) return 0;
    const tally_node *inner = outer->x[0]->x[0];
    const double cap = *(const double *)outer->options;

    if (inner->op != &tally_op_times || !(cap > 0) ||
        fabs(cap * *(const double *)inner->options - 1) > 1e-15)
        return 0;
    *z = unreshaped(inner->x[0]);
    return cap;
}

tally_node *tally_output_loss(tally_graph *g, const tally_loss *l, net_pairs *pairs,
                              tally_node *logits, tally_node *labels)
{
    if (g->status || g->round) return NULL;
    const tally_node *z = unreshaped(logits);
    const double cap = remove_cap(&z);

    if (z->shape.size[z->shape.count - 1] !=
        logits->shape.size[logits->shape.count - 1])
        return NULL;
    if (z->op == &tally_op_frozen_matmul) {
        const tally_frozen_matmul_options *o = z->options;

        if (o->form != TALLY_MATMUL_NT || o->adds) return NULL;
        return tally_apply(g, &output_loss, &(output_options){l, o->w, cap, pairs}, 2,
                           (tally_node *[]){z->x[0], labels});
    }
    if (z->op != &tally_op_matmul || z->x[1]->shape.count != 2 ||
        *(const tally_matmul_form *)z->options != TALLY_MATMUL_NT)
        return NULL;
    return tally_apply(g, &output_loss,
                       &(output_options){l, {.shape = z->x[1]->shape}, cap, pairs}, 3,
                       (tally_node *[]){unrounded(z->x[0]), labels, z->x[1]});
}
