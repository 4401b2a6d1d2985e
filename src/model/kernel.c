/* kernel.c — wraps the callbacks of registered layers, and of losses, as operations.
 *
 *     forward   y <- layer(x, w)          backward   dx, dw <- layer(x, y, dy, w)
 *     score     the losses of z           gradient   dz <- weight dloss/dz, and the losses
 *
 * They give a value and a first derivative; higher derivatives need `define`.  Layer
 * callbacks index the whole flat vectors of weights and gradients. */

#include "base/declaration.h"
#include "kernels/vector/ranges.h"
#include "model/loss/operation.h"
#include "model/net.h"
#include "model/score.h"

#include <math.h>
#include <string.h>

/* A `parted` layer computes dw in a step before dx, so that dw can be sent
 * meanwhile. */
typedef enum part { WHOLE, WEIGHTS, INPUT } part;

typedef struct callback_options {
    const tally_layer *l;
    size_t part;
} callback_options;

enum { X, Y, DY, OWN }; /* operands of backward */

static void shape_backward(tally_graph *g, tally_node *y)
{
    const callback_options *o = y->options;

    (void)g;
    y[0].shape = o->l->from;
    y[1].shape = tally_shape_of(1, &o->l->span.count);
}

static tally_status run_backward(const tally_call *c)
{
    const callback_options *o = c->options;
    const tally_layer *l = o->l;
    tally_real *dw = c->y[1]->at ? c->y[1]->at : c->room;

    l->ops->backward(l, c->pass->input[NET_WEIGHTS], c->x[X]->at, c->x[Y]->at,
                     c->x[DY]->at, c->pass->count[0], c->y[0]->at,
                     o->part == INPUT ? NULL : dw - l->span.first);
    return TALLY_OK;
}

/* A layer that is not parted writes dw even if it is unused. */
static size_t room_backward(const tally_call *c)
{
    const callback_options *o = c->options;

    return o->part == WHOLE ? o->l->span.count * sizeof(tally_real) : 0;
}

static const tally_operation backward = {
    .about = {.name = "backward", .options_size = sizeof(callback_options)},
    .results = 2,
    .shape = shape_backward,
    .run = run_backward,
    .room = room_backward,
};

static const tally_operation backward_in_place = {
    .about = {.name = "backward", .options_size = sizeof(callback_options)},
    .results = 2,
    .shape = shape_backward,
    .run = run_backward,
    .room = room_backward,
    .over = {TALLY_SIZE(DY)                 },
};

/* An in-place layer reads y and not x; one with takes_epilogue reads x and not y. */
static void pull_back(tally_graph *g, const tally_layer *l, tally_node *x,
                      tally_node *y, tally_node *own, tally_node *dy, tally_node **dx)
{
    const tally_operation *op = l->ops->in_place ? &backward_in_place : &backward;
    tally_node *operands[] = {l->ops->in_place ? y : x, l->ops->takes_epilogue ? x : y,
                              dy, own};
    size_t count = own ? 4 : 3;

    if (l->ops->parted) {
        dx[0] = tally_apply(g, op, &(callback_options){l, INPUT}, count, operands);
        dx[1] =
            &tally_apply(g, op, &(callback_options){l, WEIGHTS}, count, operands)[1];
    } else {
        dx[0] = tally_apply(g, op, &(callback_options){l, WHOLE}, count, operands);
        dx[1] = &dx[0][1];
    }
}

static void shape_forward(tally_graph *g, tally_node *y)
{
    const callback_options *o = y->options;

    (void)g;
    y->shape = o->l->to;
}

static tally_status run_forward(const tally_call *c)
{
    const callback_options *o = c->options;

    o->l->ops->forward(o->l, c->pass->input[NET_WEIGHTS], c->x[0]->at,
                       c->pass->count[0], c->y[0]->at);
    return TALLY_OK;
}

static void derive_forward(tally_graph *g, tally_node *y, tally_node *const *dy,
                           tally_node **dx)
{
    const tally_layer *l = ((const callback_options *)y->options)->l;
    tally_node *x = y->x[0], *own = y->operands > 1 ? y->x[1] : NULL;

    pull_back(g, l, x, y, own, dy[0], dx);
}

static const tally_operation forward = {
    .about = {.name = "forward", .options_size = sizeof(callback_options)},
    .shape = shape_forward,
    .run = run_forward,
    .gradient = derive_forward,
};

static const tally_operation forward_in_place = {
    .about = {.name = "forward", .options_size = sizeof(callback_options)},
    .shape = shape_forward,
    .run = run_forward,
    .gradient = derive_forward,
    .over = {TALLY_SIZE(0)                },
};

tally_node *tally_layer_apply(tally_graph *g, const tally_layer *l, tally_node *x,
                              tally_node *w)
{
    return tally_apply(g, l->ops->in_place ? &forward_in_place : &forward,
                       &(callback_options){l, WHOLE}, w ? 2 : 1,
                       (tally_node *[]){x, w});
}

/* ---- losses ---- */

/* Blocks of rows are scored apart, and their scores added in order. */
typedef struct scoring {
    const tally_call *call;
    tally_real *dz;
    size_t rows, classes, blocks;
    tally_score *of_block;
} scoring;

/* A negative class is not counted. */
static void score_block(const scoring *s, size_t block)
{
    const tally_call *c = s->call;
    const tally_loss *l = ((const loss_operation *)c->options)->loss;
    const size_t classes = s->classes, last = s->rows * (block + 1) / s->blocks;
    const int32_t *label = c->x[1]->classes;
    tally_score score = s->of_block[block];
    tally_real *dz = s->dz;

    for (size_t first = s->rows * block / s->blocks, end; first < last;
         first = end + 1) {
        for (end = first; end < last && (label[end] >= 0 || classes == 1);)
            end++;
        if (end > first)
            l->ops->score(l, c->x[0]->at + first * classes, label + first, end - first,
                          classes, c->pass->weight, dz ? dz + first * classes : NULL,
                          &score);
        if (dz && end < last) memset(dz + end * classes, 0, classes * sizeof *dz);
    }
    s->of_block[block] = score;
}

static void score_blocks(const void *context, size_t first, size_t end)
{
    for (size_t block = first; block < end; block++)
        score_block(context, block);
}

/* Returns the loss that it added to the score. */
static double score(const tally_call *c, tally_real *dz)
{
    enum { COST = 8 }; /* of a logit, in values of an elementwise loop */

    const tally_loss *l = ((const loss_operation *)c->options)->loss;
    const size_t rows = c->x[0]->shape.size[0]; /* one for each label */
    tally_score own = {0}, *total = c->pass->score ? c->pass->score : &own;
    tally_score of_block[TALLY_SUM_BLOCKS_MOST] = {*total};
    const double before = total->loss_sum;
    scoring s = {c, dz, rows, rows ? c->x[0]->count / rows : 0, 1, of_block};

    if (tally_family_has_built_in(&tally_loss_family, l->ops->about.name))
        s.blocks = tally_sum_blocks(rows, COST * s.classes);
    tally_share_range(s.blocks, COST * c->x[0]->count / s.blocks, score_blocks, &s);
    *total = of_block[0];
    for (size_t i = 1; i < s.blocks; i++)
        tally_score_add(total, &of_block[i]);
    return total->loss_sum - before;
}

tally_node *tally_loss_apply(tally_graph *g, const tally_loss *l, tally_node *z,
                             tally_node *labels)
{
    return loss_operation_apply(g, (loss_operation){score, l, NULL}, z, labels);
}

static tally_status run_record(const tally_call *c)
{
    const tally_values *each = c->x[0];
    size_t rows = each->count, classes = rows ? c->x[1]->count / rows : 0;
    tally_score *total = c->pass->score;

    *c->y[0]->at = 0;
    for (size_t i = 0; total && i < rows; i++) {
        size_t choice = tally_loss_choice(c->x[1]->at + i * classes, classes);
        size_t likely = tally_loss_choice(c->x[2]->at + i * classes, classes);

        total->loss_sum += (double)each->at[i];
        total->correct += choice == likely && isfinite((double)each->at[i]);
    }
    if (total) total->count += rows;
    return TALLY_OK;
}

static const tally_operation record = {
    .about = {.name = "tell_losses"},
    .shape = loss_operation_shape,
    .run = run_record,
    .is_flat = true,
};

tally_node *tally_loss_record(tally_graph *g, tally_node *each, tally_node *z,
                              tally_node *target)
{
    return tally_apply(g, &record, NULL, 3, (tally_node *[]){each, z, target});
}
