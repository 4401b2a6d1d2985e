/* incremental.c — derives the graph that decodes a sequence a few tokens at a time.
 *
 *     full graph     batch × T × ...       one row is a sequence of T positions
 *     incremental    tokens × 1 × ...      one row is one position of one sequence
 *
 * Invariant: in every node that depends on the tokens, the position is the outermost index
 * of a row.  Each operation has a rule that checks that it keeps positions apart, and then
 * applies it to the converted operands.  Three cases do more: attention gets a KV cache,
 * the rotary embedding gets the angles of each row, and a tensor that has one entry for each
 * position, such as a learned position embedding, is indexed by position.  An operation
 * without a rule is replaced by its definition.  Nodes that do not depend on the tokens are
 * shared with the full graph. */

#include "graph/incremental.h"

#include "base/allocation.h"
#include "graph/op/attend.h"
#include "graph/op/op.h"
#include "graph/op/rope.h"

#include <stdlib.h>

/* Returns the incremental form of y, or NULL if y combines positions.  x: the converted
 * operands, of which at least one depends on the tokens. */
typedef tally_node *rule(tally_incremental *d, const tally_node *y, tally_node **x);

/* ---- positions ---- */

static size_t length_of(const tally_incremental *d)
{
    return d->tokens->shape.size[1];
}

/* The outermost axis that is longer than 1; with one position, the first. */
static size_t position_axis(const tally_incremental *d, const tally_shape *s)
{
    size_t axis = 0;

    while (length_of(d) > 1 && axis + 1 < s->count && s->size[axis] == 1)
        axis++;
    return axis;
}

static bool has_positions(const tally_incremental *d, const tally_shape *s)
{
    return s->set == 1 && s->size[position_axis(d, s)] % length_of(d) == 0;
}

static tally_shape one_position(const tally_incremental *d, tally_shape s)
{
    s.size[position_axis(d, &s)] /= length_of(d);
    return s;
}

static tally_node *positions(const tally_incremental *d)
{
    return tally_input(d->g, d->position_slot, 0, tally_rows_of(0, NULL));
}

/* The entries of `table`, whose outermost index is the position, for the current rows. */
static tally_node *look_up(const tally_incremental *d, tally_node *table, size_t axes)
{
    const size_t length = length_of(d), missing = axes - table->shape.count;
    const size_t sizes[] = {length, tally_shape_values(&table->shape) / length};
    tally_node *x[] = {positions(d),
                       tally_reshape(d->g, table, tally_shape_of(2, sizes))};
    tally_shape s = {.count = axes, .set = 1};

    for (size_t i = 0; i < axes; i++)
        s.size[i] = i < missing ? 1 : table->shape.size[i - missing];
    return tally_reshape(d->g, tally_apply(d->g, &tally_op_gather, NULL, 2, x),
                         one_position(d, s));
}

/* ---- rules ---- */

static tally_node *repeat(const tally_incremental *d, const tally_node *y,
                          tally_node **x)
{
    return tally_apply(d->g, y->op, y->options, y->operands, x);
}

/* Broadcasting must align the positions of the operands with those of y. */
static bool align(const tally_incremental *d, const tally_node *y, tally_node **x)
{
    const size_t axis = position_axis(d, &y->shape);

    for (size_t i = 0; i < y->operands; i++) {
        const tally_shape *s = &y->x[i]->shape;
        const size_t missing = y->shape.count - s->count;

        if (s->set) {
            if (position_axis(d, s) != axis || s->size[axis] != y->shape.size[axis])
                return false;
        } else if (axis >= missing && s->size[axis - missing] > 1) {
            x[i] = look_up(d, x[i], y->shape.count);
        }
    }
    return true;
}

static tally_node *elementwise(tally_incremental *d, const tally_node *y,
                               tally_node **x)
{
    return align(d, y, x) ? repeat(d, y, x) : NULL;
}

static tally_node *spread(tally_incremental *d, const tally_node *y, tally_node **x)
{
    return align(d, y, x) ? tally_spread(d->g, x[0], one_position(d, y->shape)) : NULL;
}

static tally_node *reshape(tally_incremental *d, const tally_node *y, tally_node **x)
{
    return tally_reshape(d->g, x[0], one_position(d, y->shape));
}

/* For an operation that changes nothing before `axis` of its first operand, and whose
 * other operands are weights. */
static tally_node *from_axis(const tally_incremental *d, const tally_node *y,
                             tally_node **x, size_t axis)
{
    for (size_t i = 1; i < y->operands; i++)
        if (x[i]->shape.set) return NULL;
    return axis > position_axis(d, &y->x[0]->shape) ? repeat(d, y, x) : NULL;
}

static tally_node *last_axis(tally_incremental *d, const tally_node *y, tally_node **x)
{
    return from_axis(d, y, x, x[0]->shape.count - 1);
}

/* The rule for an operation whose other operands may have the positions of y, such as a term to
 * add. */
static tally_node *each_position(tally_incremental *d, const tally_node *y,
                                 tally_node **x)
{
    const size_t axis = position_axis(d, &y->shape);

    return axis + 1 < y->shape.count ? repeat(d, y, x) : NULL;
}

static tally_node *gather(tally_incremental *d, const tally_node *y, tally_node **x)
{
    return from_axis(d, y, x, x[0]->shape.count);
}

static tally_node *top(tally_incremental *d, const tally_node *y, tally_node **x)
{
    return from_axis(d, y, x, *(const size_t *)y->options);
}

static tally_node *slice_or_pad(tally_incremental *d, const tally_node *y,
                                tally_node **x)
{
    return from_axis(d, y, x, ((const tally_axis_range *)y->options)->axis);
}

static tally_node *sum_over(tally_incremental *d, const tally_node *y, tally_node **x)
{
    size_t axis = 0;

    while (!(*(const unsigned *)y->options & TALLY_SIZE(axis)))
        axis++;
    return from_axis(d, y, x, axis);
}

static tally_node *permute(tally_incremental *d, const tally_node *y, tally_node **x)
{
    const tally_order *order = y->options;
    size_t axis = 0;

    while (axis < y->shape.count && order->at[axis] == axis)
        axis++;
    return from_axis(d, y, x, axis);
}

/* Whether y is batch × positions × values. */
static bool is_sequence(const tally_incremental *d, const tally_node *y)
{
    return y->shape.count == 3 && y->shape.size[0] == 1 &&
           y->shape.size[1] == length_of(d);
}

static tally_node *rotate(tally_incremental *d, const tally_node *y, tally_node **x)
{
    tally_node *at[] = {positions(d),
                        tally_input(d->g, d->length_slot, 0, (tally_shape){0})};

    if (!is_sequence(d, y) || !tally_node_is(x[1], &tally_op_angles)) return NULL;
    tally_angles_options o = *(const tally_angles_options *)x[1]->options;

    o.length = 0;
    o.has_sequence_length = 1;
    if (o.rope.scaling == TALLY_ROPE_LONGROPE) {
        if (d->stable_length && d->stable_length != (size_t)o.rope.context) return NULL;
        d->stable_length = (size_t)o.rope.context;
    }
    x[1] = tally_apply(d->g, &tally_op_angles, &o, 2, at);
    return repeat(d, y, x);
}

static tally_node *attend(tally_incremental *d, const tally_node *y, tally_node **x)
{
    tally_attend_options o = *(const tally_attend_options *)y->options;

    if (!is_sequence(d, y) || o.capacity) return NULL;
    o.capacity = d->context;
    size_t values = tally_attend_kv_heads(&o) *
                    tally_attend_head_cache(&o, y->shape.size[2] / o.heads);
    tally_node *cache =
        tally_input(d->g, d->cache_slot, d->cache_values, tally_shape_of(1, &values));

    d->cache_values += values;
    return tally_apply(d->g, y->op, &o, 3, (tally_node *[]){x[0], positions(d), cache});
}

/* clang-format off */
static const struct {
    const tally_operation *op;
    rule *convert;
} rules[] = {
    {&tally_op_add, elementwise},        {&tally_op_mul, elementwise},
    {&tally_op_times, elementwise},      {&tally_op_plus, elementwise},
    {&tally_op_power, elementwise},      {&tally_op_exp, elementwise},
    {&tally_op_log, elementwise},        {&tally_op_tanh, elementwise},
    {&tally_op_erf, elementwise},        {&tally_op_positive, elementwise},
    {&tally_op_activation, elementwise}, {&tally_op_stop, elementwise},
    {&tally_op_matmul, last_axis},       {&tally_op_dense, last_axis},
    {&tally_op_affine, last_axis},       {&tally_op_layer_norm, last_axis},
    {&tally_op_slice, slice_or_pad},     {&tally_op_pad, slice_or_pad},
    {&tally_op_spread, spread},          {&tally_op_reshape, reshape},
    {&tally_op_sum_over, sum_over},      {&tally_op_top, top},
    {&tally_op_permute, permute},        {&tally_op_gather, gather},
    {&tally_op_rotate, rotate},          {&tally_op_attend, attend},
    {&tally_op_rms_norm, last_axis},     {&tally_op_swiglu, elementwise},
    {&tally_op_frozen_gather, gather},   {&tally_op_frozen_matmul, each_position},
    {&tally_op_low_rank, each_position}, {&tally_op_lora, each_position}, {&tally_op_concatenate, each_position},
};

/* clang-format on */

static rule *rule_of(const tally_node *y)
{
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (tally_node_is(y, rules[i].op)) return rules[i].convert;
    return NULL;
}

/* ---- the walk ---- */

static tally_node *refuse(const tally_incremental *d, const tally_node *y)
{
    return tally_graph_refuse(d->g, TALLY_UNSUPPORTED,
                              "operation %s needs the whole sequence, so the model "
                              "cannot use a KV cache",
                              y->op->about.name);
}

/* y is the first result of its operation. */
static tally_node *convert(tally_incremental *d, tally_node *y)
{
    tally_node *x[TALLY_OPERANDS_MOST] = {NULL}, *converted = NULL;
    bool has_rows = y->shape.set || tally_node_is(y, &tally_op_row_count);

    for (size_t i = 0; i < y->operands; i++) {
        x[i] = tally_incremental_node(d, y->x[i]);
        has_rows = has_rows || x[i]->shape.set;
    }
    if (d->g->status) return d->g->nothing;
    if (!has_rows) return y;
    if (y == d->tokens) {
        const tally_leaf *leaf = y->options;

        return tally_input(d->g, leaf->slot, leaf->offset, one_position(d, y->shape));
    }
    rule *apply = rule_of(y);

    if (!apply && y->op->define)
        return tally_incremental_node(d, tally_definition(d->g, y));
    if (apply && has_positions(d, &y->shape)) converted = apply(d, y, x);
    return converted ? converted : refuse(d, y);
}

tally_node *tally_incremental_node(tally_incremental *d, tally_node *y)
{
    if (d->g->status) return d->g->nothing;
    if (tally_array_reserve(&d->known, &d->capacity, d->g->count, sizeof(tally_node *)))
        return tally_graph_refuse(d->g, TALLY_MEMORY, "no memory for %zu nodes",
                                  d->g->count);
    if (d->known[y->number]) return d->known[y->number];
    /* Later results are what kernels save for their gradients. */
    tally_node *converted = y->result == 0 ? convert(d, y) : refuse(d, y);

    d->known[y->number] = converted;
    return converted;
}

void tally_incremental_close(tally_incremental *d)
{
    free(d->known);
    d->known = NULL;
    d->capacity = 0;
}
