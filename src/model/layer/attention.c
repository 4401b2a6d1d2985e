/* attention.c — multi-head self-attention, causal or bidirectional.
 *
 *     (q, k, v) = W x + b,  split into `heads`, `kv_heads` and `kv_heads` heads
 *     y = U attend(q, k, v) + c
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, section 3.2.  W is one
 * matrix, as in GPT-2, or three, as in Llama; GPT-NeoX's has the query, key and value of each
 * head together.  Before they attend, queries and keys may be normalized, as in Qwen3, and
 * rotated: Su et al., 2021, arXiv:2104.09864.  The operations are graph/op/attend.c and
 * rotate.c. */

#include "graph/graph.h"
#include "graph/op/attend.h"
#include "graph/op/rope.h"
#include "model/layer/projection.h"
#include "model/net.h"

#include <stdlib.h>

typedef struct attention {
    uint64_t heads, kv_heads, head_width, window, rope_context, rope_width;
    int projections, bias, rope_scaling, norm_over;
    bool rotary, qk_norm, unit_offset, rope_truncate, bidirectional;
    double rope_theta, rope_factor, rope_low, rope_high, rope_magnitude;
    char *rope_short, *rope_long;
    double scale, cap, epsilon, deviation, out_deviation;
} attention;

enum { FUSED, SEPARATE, INTERLEAVED };

enum { EACH_HEAD, ALL_HEADS };

enum { BIAS_ALL, BIAS_QKV, BIAS_NONE };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, attention, heads, "4", "[1, 65536]",
                 "number of attention heads; must divide the width"),
    TALLY_OPTION(FLAG, attention, bidirectional, "false", NULL,
                 "a token also sees later tokens, as in BERT"),
    TALLY_OPTION(FLAG, attention, rotary, "false", NULL,
                 "apply rotary position embeddings (RoPE) to queries and keys"),
    TALLY_OPTION(REAL, attention, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial query, key and value weights"),
    TALLY_OPTION(REAL, attention, out_deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial output projection weights"),
    TALLY_OPTION(COUNT, attention, kv_heads, "0", "[0, 65536]",
                 "key and value heads of grouped-query attention; 0: as many as heads"),
    TALLY_OPTION(COUNT, attention, head_width, "0", "[0, 16777216]",
                 "dimension of a head; 0: the width divided by heads"),
    TALLY_OPTION(COUNT, attention, window, "0", "[0, 2147483647]",
                 "sliding window: tokens that a token sees, itself included; 0: all"),
    TALLY_OPTION(
        CHOICE, attention, projections, "fused", "fused|separate|interleaved",
        "one matrix for queries, keys and values, one each, or one whose rows are "
        "ordered by head"),
    TALLY_OPTION(CHOICE, attention, bias, "all", "all|qkv|none",
                 "the projections that have a bias; qkv: all but the output"),
    TALLY_OPTION(
        FLAG, attention, qk_norm, "false", NULL,
        "RMSNorm on each head of queries and keys; needs separate projections"),
    TALLY_OPTION(REAL, attention, epsilon, "1e-5", "(0, inf)", "epsilon of qk_norm"),
    TALLY_OPTION(REAL, attention, scale, "0", "[0, inf)",
                 "factor of the scores; 0: 1 / sqrt(head_width)"),
    TALLY_OPTION(REAL, attention, cap, "0", "[0, inf)",
                 "soft-capping: a score s becomes cap tanh(s / cap); 0: none"),
    TALLY_OPTION(CHOICE, attention, norm_over, "head", "head|all",
                 "qk_norm normalizes each head, or all heads together"),
    TALLY_OPTION(FLAG, attention, unit_offset, "false", NULL,
                 "qk_norm scales by 1 + gain"),
    TALLY_ROPE_OPTIONS(attention, TALLY_ROPE_SCALINGS),
    TALLY_OPTION(COUNT, attention, rope_width, "0", "[0, 16777216]",
                 "rotate only the first so many values of a head; 0: all"),
    TALLY_OPTION(REAL, attention, rope_magnitude, "1", "(0, inf)",
                 "factor of the rotated values"),
    TALLY_OPTION(FLAG, attention, rope_truncate, "true", NULL,
                 "yarn: round the ends of its ramp to whole frequencies"),
    TALLY_OPTION(TEXT, attention, rope_short, NULL, NULL,
                 "longrope: the divisor of each frequency, joined by +"),
    TALLY_OPTION(TEXT, attention, rope_long, NULL, NULL,
                 "longrope: the same for sequences longer than rope_context"),
    TALLY_END,
};

static size_t kv_heads_of(const attention *o)
{
    return (size_t)(o->kv_heads ? o->kv_heads : o->heads);
}

static size_t head_width_of(const tally_layer *l)
{
    const attention *o = l->options;

    return (size_t)(o->head_width ? o->head_width : l->from.size[2] / o->heads);
}

static size_t rope_width_of(const tally_layer *l)
{
    const attention *o = l->options;

    return o->rope_width ? (size_t)o->rope_width : head_width_of(l);
}

/* Returns how many positive numbers the text has, or SIZE_MAX if it is no such list. */
static size_t read_divisors(const char *text, float *to)
{
    size_t count = 0;

    for (char *end; text && *text; text = end + (*end == '+')) {
        if (count == TALLY_ROPE_MAX_DIVISORS) return SIZE_MAX;
        to[count] = strtof(text, &end);
        if (!(to[count++] > 0)) return SIZE_MAX;
    }
    return count;
}

/* Returns whether there are as many divisors as the scaling needs. */
static bool read_rope(const tally_layer *l, tally_rope *r)
{
    const attention *o = l->options;
    const size_t pairs =
        o->rope_scaling == TALLY_ROPE_LONGROPE ? rope_width_of(l) / 2 : 0;

    *r = (tally_rope)TALLY_ROPE_OF(o);
    r->unrounded = !o->rope_truncate;
    r->magnitude = o->rope_magnitude;
    return read_divisors(o->rope_short, r->divisors[0]) == pairs &&
           read_divisors(o->rope_long, r->divisors[1]) == pairs;
}

static tally_status check_rope(const tally_layer *l)
{
    const attention *o = l->options;
    tally_rope rope;

    if (!o->rotary && (o->rope_scaling || o->rope_theta != 10000 || o->rope_width ||
                       o->rope_magnitude != 1))
        return TALLY_FAIL(OPTION,
                          "layer %s: rope_theta and rope_scaling need rotary "
                          "position embeddings, as do the other rope options",
                          l->name);
    if (!o->rope_scaling && o->rope_factor != 1)
        return TALLY_FAIL(OPTION, "layer %s: rope_factor needs rope_scaling", l->name);
    if (o->rope_high <= o->rope_low)
        return TALLY_FAIL(OPTION, "layer %s: rope_high=%g must exceed rope_low=%g",
                          l->name, o->rope_high, o->rope_low);
    if (o->rope_width % 2 != 0 || o->rope_width > head_width_of(l))
        return TALLY_FAIL(OPTION,
                          "layer %s: rope_width=%zu must be even and at most the %zu "
                          "values of a head",
                          l->name, rope_width_of(l), head_width_of(l));
    if (!o->rope_truncate && o->rope_scaling != TALLY_ROPE_YARN)
        return TALLY_FAIL(OPTION, "layer %s: rope_truncate needs rope_scaling=yarn",
                          l->name);
    if (read_rope(l, &rope)) return TALLY_OK;
    return TALLY_FAIL(
        OPTION,
        "layer %s: rope_short and rope_long go with rope_scaling=longrope, "
        "and have a positive number for each of the %zu frequencies, of "
        "which there may be %d",
        l->name, rope_width_of(l) / 2, TALLY_ROPE_MAX_DIVISORS);
}

static tally_status check(const tally_layer *l)
{
    const attention *o = l->options;

    if (l->from.count != 3)
        return TALLY_FAIL(MISMATCH,
                          "layer %s needs a sequence of vectors as input, such as the "
                          "output of embedding",
                          l->name);
    const size_t heads = (size_t)o->heads;
    const size_t width = o->head_width ? heads * head_width_of(l) : l->from.size[2];

    if (width % heads != 0 || (o->rotary && !o->rope_width && width / heads % 2 != 0))
        return TALLY_FAIL(
            OPTION, "layer %s: %zu heads do not divide a width of %zu%s", l->name,
            heads, width,
            o->rotary ? " into heads of even width, which rotary=true needs" : "");
    if (width > INT32_MAX / 3)
        return TALLY_FAIL(OPTION,
                          "layer %s: its heads have %zu values, expected at most %d",
                          l->name, width, INT32_MAX / 3);
    if (heads % kv_heads_of(o) != 0)
        return TALLY_FAIL(OPTION, "layer %s: kv_heads=%zu does not divide heads=%zu",
                          l->name, kv_heads_of(o), heads);
    if (o->bidirectional && o->window)
        return TALLY_FAIL(OPTION, "layer %s: a window needs causal attention", l->name);
    if (o->bidirectional && l->net &&
        (l->net->labels > 1 || (l->net->packed_length && !l->net->has_example_labels)))
        return TALLY_FAIL(
            MISMATCH,
            "layer %s: with bidirectional=true a language model would see the tokens that it is to predict",
            l->name);
    if (o->qk_norm && o->projections != SEPARATE)
        return TALLY_FAIL(OPTION, "layer %s: qk_norm needs projections=separate",
                          l->name);
    if (!o->qk_norm && (o->norm_over != EACH_HEAD || o->unit_offset))
        return TALLY_FAIL(OPTION, "layer %s: norm_over and unit_offset need qk_norm",
                          l->name);
    if (o->projections == INTERLEAVED && kv_heads_of(o) != heads)
        return TALLY_FAIL(
            OPTION, "layer %s: projections=interleaved needs as many kv_heads as heads",
            l->name);
    return check_rope(l);
}

static tally_status shape(tally_layer *l, tally_layout *layout)
{
    TALLY_TRY(check(l));
    const attention *o = l->options;
    const size_t width = l->from.size[2], head = head_width_of(l);
    const size_t q[] = {(size_t)o->heads * head, width},
                 kv[] = {kv_heads_of(o) * head, width};
    const size_t all[] = {q[0] + 2 * kv[0], width}, out[] = {width, q[0]};
    const bool bias = o->bias != BIAS_NONE;

    l->to = l->from;
    if (o->projections != SEPARATE) {
        TALLY_TRY(tally_projection_add(l, layout, "", all, bias));
        return tally_projection_add(l, layout, "out_", out, o->bias == BIAS_ALL);
    }
    TALLY_TRY(tally_projection_add(l, layout, "q_proj.", q, bias));
    TALLY_TRY(tally_projection_add(l, layout, "k_proj.", kv, bias));
    TALLY_TRY(tally_projection_add(l, layout, "v_proj.", kv, bias));
    if (o->qk_norm) {
        const bool each = o->norm_over == EACH_HEAD;

        TALLY_TRY(tally_layer_tensor(l, layout, "q_norm.gain", TALLY_GAIN, 1,
                                     each ? &head : q));
        TALLY_TRY(tally_layer_tensor(l, layout, "k_norm.gain", TALLY_GAIN, 1,
                                     each ? &head : kv));
    }
    return tally_projection_add(l, layout, "o_proj.", out, o->bias == BIAS_ALL);
}

static tally_status init(const tally_layer *l, uint64_t seed, tally_real *w)
{
    const attention *o = l->options;

    tally_layer_init_by_kind(l, seed, o->deviation, o->out_deviation, w);
    for (size_t i = 0; o->unit_offset && i < l->tensors; i++) {
        const tally_tensor *t = &l->layout->tensors[l->first_tensor + i];

        for (size_t k = 0; t->kind == TALLY_GAIN && k < t->span.count; k++)
            w[t->span.first + k] = 0;
    }
    return TALLY_OK;
}

static size_t longest_of(const tally_layer *l)
{
    return l->net ? l->net->longest : 0;
}

/* Four projections, and the unmasked part of two multiplications over all positions.
 * Packed sequences count as if each were the longest. */
static double flops(const tally_layer *l, size_t batch)
{
    const attention *o = l->options;
    const double width = (double)l->from.size[2], head = (double)head_width_of(l);
    const double q = (double)o->heads * head, kv = (double)kv_heads_of(o) * head;
    double length = (double)(longest_of(l) ? longest_of(l) : l->from.size[1]);

    if (o->bidirectional) length *= 2;
    if (o->window) length = fmin(length, 2 * (double)o->window);
    return 6 * (double)batch * (double)l->from.size[1] *
           (2 * (q + kv) * width + q * length);
}

static tally_node *normalize_heads(const tally_layer *l, tally_graph *g, tally_node *x,
                                   tally_node *gain)
{
    const attention *o = l->options;
    const size_t head = o->norm_over == EACH_HEAD ? head_width_of(l) : x->shape.size[2];
    const size_t sizes[] = {x->shape.size[1], x->shape.size[2] / head, head};
    tally_node *heads = tally_reshape(g, x, tally_rows_like(&x->shape, 3, sizes));

    if (o->unit_offset) gain = tally_plus(g, gain, 1);
    return tally_reshape(g, tally_rms_norm(g, heads, gain, o->epsilon), x->shape);
}

/* The queries (part 0), keys or values of an interleaved projection. */
static tally_node *deinterleave(const tally_layer *l, tally_graph *g, tally_node *x,
                                size_t part)
{
    const size_t heads = (size_t)((const attention *)l->options)->heads;
    const size_t head = head_width_of(l), length = l->from.size[1];

    x = tally_reshape(g, x, tally_rows_of(3, (size_t[]){length, heads, 3 * head}));
    return tally_reshape(g, tally_slice(g, x, 3, part * head, head),
                         tally_rows_of(2, (size_t[]){length, heads * head}));
}

/* Queries, keys and values side by side.  Moves *w past their tensors. */
static tally_node *project(const tally_layer *l, tally_graph *g, tally_node *x,
                           tally_node *const **w)
{
    const attention *o = l->options;
    const size_t count = 3;
    tally_node *qkv[3];

    if (o->projections != SEPARATE) x = tally_project(g, x, w, o->bias != BIAS_NONE);
    if (o->projections == FUSED) return x;
    for (size_t i = 0; i < count; i++)
        qkv[i] = o->projections == SEPARATE
                     ? tally_project(g, x, w, o->bias != BIAS_NONE)
                     : deinterleave(l, g, x, i);
    for (size_t i = 0; o->qk_norm && i < 2; i++)
        qkv[i] = normalize_heads(l, g, qkv[i], *(*w)++);
    return tally_apply(g, &tally_op_concatenate, &count, count, qkv);
}

static tally_node *rotate(const tally_layer *l, tally_graph *g, tally_node *qkv,
                          tally_node *positions)
{
    const attention *o = l->options;
    const size_t head = head_width_of(l);
    const tally_rotate_options heads = {((size_t)o->heads + kv_heads_of(o)) * head,
                                        head};
    tally_angles_options table = {.width = rope_width_of(l),
                                  .length = positions ? 0 : l->from.size[1]};

    read_rope(l, &table.rope);
    tally_node *angles =
        tally_apply(g, &tally_op_angles, &table, positions ? 1 : 0, &positions);

    return tally_apply(g, &tally_op_rotate, &heads, 2, (tally_node *[]){qkv, angles});
}

/* GPT-2's attention on whole rows has the same bits on every CPU if the rows are short, where
 * FMA gains little. */
static bool uses_fma(const tally_layer *l, bool is_packed)
{
    const attention *o = l->options;

    if (is_packed || o->projections != FUSED || kv_heads_of(o) < o->heads) return true;
    return l->from.size[1] >= 128;
}

static tally_node *define(const tally_layer *l, tally_graph *g, tally_node *const *x,
                          tally_node *const *w)
{
    const attention *o = l->options;
    tally_node *positions = net_positions(l->net, g), *qkv = project(l, g, x[0], &w);
    const tally_attend_options how = {.heads = (size_t)o->heads,
                                      .kv_heads = kv_heads_of(o),
                                      .window = (size_t)o->window,
                                      .longest = longest_of(l),
                                      .threads = tally_gemm_thread_count(),
                                      .uses_fma = uses_fma(l, positions != NULL),
                                      .scale = o->scale,
                                      .cap = o->cap,
                                      .bidirectional = o->bidirectional};

    if (o->rotary) qkv = rotate(l, g, qkv, positions);
    tally_node *y = tally_multiplying(g, &tally_op_attend, &how, positions ? 2 : 1,
                                      (tally_node *[]){qkv, positions});

    return tally_project(g, y, &w, o->bias == BIAS_ALL);
}

const tally_layer_ops tally_layer_attention = {
    .about = {.name = "attention",
              .brief = "multi-head self-attention, causal or bidirectional",
              .paper = "arXiv:1706.03762",
              .options = options,
              .options_size = sizeof(attention)},
    .shape = shape,
    .init = init,
    .flops = flops,
    .define = define,
};
