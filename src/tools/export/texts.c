/* texts.c — the inputs of a text classifier in ONNX, and the operations on packed tokens.
 *
 * The inputs are those that a tokenizer of transformers gives, batch × tokens, padded on the
 * right.  Each of these tokens is a row of the network, and attention masks the padding. */

#include "data/labeled/padded.h"
#include "graph/op/attend.h"
#include "tools/export/translate.h"

/* An input of 64-bit integers, batch × tokens. */
static onnx_value token_input(onnx_graph *g, const char *name)
{
    return onnx_list_input(g, name, ONNX_INT64, "tokens");
}

static onnx_value as_column(onnx_graph *g, onnx_value x)
{
    return onnx_reshape(g, x, 2, (int64_t[]){-1, 1});
}

onnx_value onnx_text_inputs(onnx_graph *g, bool has_segments, onnx_texts *texts)
{
    const onnx_attribute exclusive[] = {onnx_int("exclusive", 1), {0}};
    const onnx_attribute axes[] = {onnx_ints("axes", 2, (int64_t[]){1, 2}), {0}};
    const onnx_value ids = token_input(g, "input_ids");
    const onnx_value mask = onnx_cast(g, token_input(g, "attention_mask"), ONNX_FLOAT);
    onnx_value x = onnx_cast(g, ids, ONNX_FLOAT);

    if (has_segments) {
        const onnx_value segments =
            onnx_cast(g, token_input(g, "token_type_ids"), ONNX_FLOAT);

        x = onnx_binary(g, "Add", x,
                        onnx_with(g, "Mul", segments, TALLY_SECOND_SEGMENT));
    }
    const onnx_value penalty =
        onnx_binary(g, "Mul", onnx_with(g, "Sub", mask, 1), onnx_scalar(g, 1e9));

    texts->shape = onnx_unary(g, "Shape", ids);
    texts->mask = onnx_apply(g, "Unsqueeze", 1, &penalty, axes);
    texts->positions =
        as_column(g, onnx_apply(g, "CumSum", 2, (onnx_value[]){mask, onnx_index(g, 1)},
                                exclusive));
    return as_column(g, x);
}

/* Rows of tokens as batch × tokens × these sizes. */
static onnx_value by_text(onnx_translator *t, onnx_value x, size_t count,
                          const int64_t *sizes)
{
    const onnx_value parts[] = {t->texts->shape, onnx_integers(t->out, count, sizes)};

    return onnx_binary(t->out, "Reshape", x, onnx_along(t->out, "Concat", 0, 2, parts));
}

bool onnx_write_token_lookup(onnx_translator *t, tally_node *n)
{
    const onnx_value index = onnx_cast(
        t->out, onnx_get_reshaped(t, n->x[0], 1, (int64_t[]){-1}), ONNX_INT64);

    return onnx_set(
        t, n, onnx_binary(t->out, "Gather", onnx_get(t, n->x[1], ONNX_PLAIN), index),
        ONNX_MATRIX);
}

bool onnx_write_first_rows(onnx_translator *t, tally_node *n)
{
    if (!t->texts) return false;
    const onnx_value x = by_text(t, onnx_get(t, n->x[0], ONNX_MATRIX), 1,
                                 (int64_t[]){(int64_t)n->shape.size[1]});

    return onnx_set(
        t, n,
        onnx_along(t->out, "Gather", 1, 2, (onnx_value[]){x, onnx_index(t->out, 0)}),
        ONNX_PLAIN);
}

bool onnx_write_text_attention(onnx_translator *t, tally_node *n)
{
    static const int64_t by_head[] = {0, 2, 1, 3}, transposed[] = {0, 2, 3, 1};
    const tally_attend_options *o = n->options;
    const size_t all = n->shape.size[2], width = all / o->heads;
    onnx_graph *g = t->out;
    onnx_value part[3];

    if (!o->bidirectional || tally_attend_kv_heads(o) != o->heads || o->cap > 0)
        return false;
    const onnx_value qkv = onnx_get(t, n->x[0], ONNX_MATRIX);

    for (size_t i = 0; i < 3; i++)
        part[i] = onnx_permute(g,
                               by_text(t, onnx_slice(g, qkv, 1, i * all, all), 2,
                                       (int64_t[]){(int64_t)o->heads, (int64_t)width}),
                               4, i == 1 ? transposed : by_head);
    onnx_value y = onnx_with(g, "Mul", part[0], tally_attend_scale(o, width));

    y = onnx_binary(g, "Add", onnx_binary(g, "MatMul", y, part[1]), t->texts->mask);
    y = onnx_binary(g, "MatMul", onnx_along(g, "Softmax", 3, 1, &y), part[2]);
    y = onnx_reshape(g, onnx_permute(g, y, 4, by_head), 2,
                     (int64_t[]){-1, (int64_t)all});
    return onnx_set(t, n, y, ONNX_MATRIX);
}
