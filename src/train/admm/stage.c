/* stage.c — the net grows: 2 layers, then 5, then 10.
 *
 *     depth d trains   layers 1 .. d-1 of the net, and its last one
 *     a new layer      W = I, b = 0, so that the net computes what it did before:
 *                      p = q below, z = W p + b, q = f(z)
 *     every u = 0      and the last layer starts anew
 *
 * Wang et al. 2021, section V; the paper says "greedy layer-wise", the released code
 * says how.  Layers that do not train yet are the identity, so the run's vector is the
 * grown net's at any time, and evaluation knows nothing of stages. */

#include "comm/collective/blocking.h"
#include "train/admm/admm.h"

#include <string.h>

enum { Q_NUMBER = 1, U_NUMBER = 2, P_NUMBER = 3 }; /* of the state channel */

void admm_link(admm *a, size_t depth)
{
    a->depth = depth;
    for (size_t i = 0; i < depth; i++)
        a->chain[i] = &a->layers[i + 1 < depth ? i : a->count - 1];
    for (a->first = 0; a->first < depth && a->chain[a->first]->owner != a->group;)
        a->first++;
    for (a->end = a->first; a->end < depth && a->chain[a->end]->owner == a->group;)
        a->end++;
    for (size_t i = a->first; i < a->end; i++) {
        admm_layer *l = a->chain[i], *below = i ? a->chain[i - 1] : NULL,
                   *above = i + 1 < depth ? a->chain[i + 1] : NULL;

        if (below) {
            bool remote = below->owner != a->group;

            l->q_below = remote ? l->q_copy : below->q;
            l->u_below = remote ? l->u_copy : below->u;
        }
        if (above) l->p_above = above->owner != a->group ? l->p_copy : above->p;
    }
}

void admm_activate(const admm *a, const admm_layer *l, tally_real *to)
{
    admm_loops_used()->activate(a->n * l->out, l->f, l->z, to);
}

/* ---- what neighbours must know of each other before an iteration ---- */

static bool remote_below(const admm *a, size_t i)
{
    return i == a->first && i > 0;
}

static bool remote_above(const admm *a, size_t i)
{
    return i + 1 == a->end && i + 1 < a->depth;
}

static tally_status pass_bytes(admm *a, int to, int number, const void *rows,
                               size_t bytes)
{
    admm_peer peers[ADMM_PEERS_MAX];
    const size_t n = admm_find_peers(a, to, bytes, peers);

    for (size_t i = 0; i < n; i++)
        TALLY_TRY(tally_send(a->comm, peers[i].rank, TALLY_TAG(TALLY_STATE, number),
                             (const char *)rows + peers[i].first, peers[i].bytes));
    return TALLY_OK;
}

static tally_status take_bytes(admm *a, int from, int number, void *rows, size_t bytes)
{
    admm_peer peers[ADMM_PEERS_MAX];
    const size_t n = admm_find_peers(a, from, bytes, peers);

    for (size_t i = 0; i < n; i++)
        TALLY_TRY(tally_receive(a->comm, peers[i].rank, TALLY_TAG(TALLY_STATE, number),
                                (char *)rows + peers[i].first, peers[i].bytes));
    return TALLY_OK;
}

static tally_status pass(admm *a, int to, int number, const tally_real *v, size_t count)
{
    return pass_bytes(a, to, number, v, count * sizeof *v);
}

static tally_status take(admm *a, int from, int number, tally_real *v, size_t count)
{
    return take_bytes(a, from, number, v, count * sizeof *v);
}

/* The changes of p are added to a copy in the layer below.  From layer `kept` on, p = q. */
static tally_status copy_p_down(admm *a, size_t kept)
{
    if (a->o->quantize != ADMM_CHANGE) return TALLY_OK;
    for (size_t i = a->end; i-- > a->first;) {
        admm_layer *l = a->chain[i];

        if (remote_above(a, i) && i + 1 < kept)
            TALLY_TRY(
                take(a, a->chain[i + 1]->owner, P_NUMBER, l->p_copy, a->n * l->out));
        else if (remote_above(a, i))
            memcpy(l->p_copy, l->q, a->n * l->out * sizeof *l->q);
        if (remote_below(a, i) && i < kept)
            TALLY_TRY(pass(a, a->chain[i - 1]->owner, P_NUMBER, l->p, a->n * l->in));
    }
    return TALLY_OK;
}

tally_status admm_meet(admm *a)
{
    for (size_t i = a->first; i < a->end; i++) {
        admm_layer *l = a->chain[i];

        if (remote_below(a, i)) {
            int from = a->chain[i - 1]->owner;

            TALLY_TRY(take(a, from, Q_NUMBER, l->q_copy, a->n * l->in));
            TALLY_TRY(take(a, from, U_NUMBER, l->u_copy, a->n * l->in));
        }
        if (remote_above(a, i)) {
            int to = a->chain[i + 1]->owner;

            TALLY_TRY(pass(a, to, Q_NUMBER, l->q, a->n * l->out));
            TALLY_TRY(pass(a, to, U_NUMBER, l->u, a->n * l->out));
        }
    }
    return copy_p_down(a, a->depth);
}

/* ---- the start of a stage ---- */

static void start_output(const admm *a, admm_layer *l, admm_output output)
{
    for (size_t i = 0; i < a->n; i++)
        for (size_t j = 0; j < l->out; j++) {
            tally_real *z = &l->z[i * l->out + j];

            switch (output) {
            case ADMM_ZERO:
                *z = 0;
                break;
            case ADMM_SIGNS:
                *z = j == (size_t)a->label[i] ? 1 : -1;
                if (a->squared_error) *z = (tally_real)admm_label(a, l, i, j);
                break;
            case ADMM_FORWARD:
                *z = l->y[i * l->out + j] + l->b[j];
                break;
            }
        }
}

/* Whether q of layer i of the chain starts from codes.  It then does so at a cut and within a
 * rank, so that the bits do not depend on the cuts. */
static bool starts_quantized(const admm *a, size_t i, size_t kept)
{
    return a->o->quantize == ADMM_CHANGE && i >= kept && i + 1 < a->depth;
}

static void quantize_first_q(admm *a, const admm_layer *l)
{
    const stage_quantizer q = admm_start_quantizer(a->o, a->n, l->out);

    stage_quantize(&q, 0, l->q, NULL, a->start_codes);
    stage_dequantize(&q, a->start_codes, NULL, l->q);
}

static tally_status pass_first_q(admm *a, size_t i, size_t kept)
{
    const admm_layer *l = a->chain[i];
    const stage_quantizer q = admm_start_quantizer(a->o, a->n, l->out);
    const int to = a->chain[i + 1]->owner;

    if (!starts_quantized(a, i, kept))
        return pass(a, to, Q_NUMBER, l->q, a->n * l->out);
    return pass_bytes(a, to, Q_NUMBER, a->start_codes, stage_quantizer_bytes(&q));
}

static tally_status take_first_q(admm *a, size_t i, size_t kept)
{
    const admm_layer *l = a->chain[i];
    const stage_quantizer q = admm_start_quantizer(a->o, a->n, l->in);
    const int from = a->chain[i - 1]->owner;

    if (!starts_quantized(a, i - 1, kept))
        return take(a, from, Q_NUMBER, l->q_copy, a->n * l->in);
    TALLY_TRY(take_bytes(a, from, Q_NUMBER, a->start_codes, stage_quantizer_bytes(&q)));
    stage_dequantize(&q, a->start_codes, NULL, l->q_copy);
    return TALLY_OK;
}

/* q of a quantised q, and p of a quantised p, start on the grid: the first p step may
 * not raise the Lagrangian. */
static tally_status start_layer(admm *a, size_t i, bool kept, admm_output output)
{
    admm_layer *l = a->chain[i];
    bool last = l->index == a->count;
    bool p_on_grid = a->o->quantize == ADMM_P || a->o->quantize == ADMM_PQ;
    bool q_on_grid = a->o->quantize == ADMM_Q || a->o->quantize == ADMM_PQ;

    if (!kept) {
        if (i > 0 && a->method->sequential)
            admm_activate(a, a->chain[i - 1], l->p);
        else if (i > 0)
            memcpy(l->p, l->q_below, a->n * l->in * sizeof *l->p);
        if (i > 0 && p_on_grid) TALLY_TRY(admm_round(a, l->p, a->n * l->in));
        admm_product(a, l);
        start_output(a, l, last ? output : ADMM_FORWARD);
        if (l->q) admm_activate(a, l, l->q);
        if (l->q && q_on_grid) TALLY_TRY(admm_round(a, l->q, a->n * l->out));
    }
    if (l->u) memset(l->u, 0, a->n * l->out * sizeof *l->u);
    l->measured = false;
    return TALLY_OK;
}

tally_status admm_begin(admm *a, size_t kept, admm_output output)
{
    for (size_t i = a->first; i < a->end; i++) {
        admm_layer *l = a->chain[i];

        if (remote_below(a, i)) {
            TALLY_TRY(take_first_q(a, i, kept));
            memset(l->u_copy, 0, a->n * l->in * sizeof *l->u_copy);
        }
        TALLY_TRY(start_layer(a, i, i < kept, output));
        if (starts_quantized(a, i, kept)) quantize_first_q(a, l);
        if (remote_above(a, i)) TALLY_TRY(pass_first_q(a, i, kept));
    }
    for (size_t i = a->first; a->o->precondition && i < a->end; i++)
        if (i > 0 || !a->has_input_preconditioner)
            TALLY_TRY(admm_update_preconditioner(a, a->chain[i]));
    return copy_p_down(a, kept);
}
