/* encoder.c — the blocks of a transformer encoder.
 *
 *     x <- norm(x + attention x),   x <- norm(x + feed_forward x)       or, normalizing first,
 *     x <- x + attention(norm x),   x <- x + feed_forward(norm x)
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, section 3.1.  A classifier
 * reads only the first token, so after the last attention the others are not computed. */

#include "model/pretrained/classifier/builder.h"

static tally_layer_name add_norm(tally_builder *k, const char *module)
{
    return tally_build(k, module, "layer_norm:epsilon=%.17g", k->b.epsilon);
}

void tally_build_embeddings(tally_builder *k, const char *scope, const char *modules)
{
    const tally_backbone *b = &k->b;

    tally_build_in(k, TALLY_BEFORE_BLOCKS, "%s", scope);
    tally_build(
        k, modules,
        "embedding:tokens=%zu,width=%zu,context=%zu,first_position=%zu,segments=%zu",
        b->vocabulary, b->width, b->context, b->first_position, b->segments);
    add_norm(k, "LayerNorm");
    tally_build_dropout(k, b->dropout);
}

static void add_attention(tally_builder *k, const tally_encoder_modules *m,
                          bool is_last)
{
    const tally_layer_name input = tally_build_last(k);

    if (m->normalizes_first) add_norm(k, m->attention_norm);
    tally_build(k, m->attention,
                "attention:heads=%zu,projections=separate,bidirectional=true",
                k->b.heads);
    if (!m->omits_attention_dropout) tally_build_dropout(k, k->b.dropout);
    tally_build(k, "", "residual:from=%s", input.text);
    if (is_last) tally_build(k, "", "first_token");
    if (!m->normalizes_first) add_norm(k, m->attention_norm);
}

static void add_feed_forward(tally_builder *k, const tally_encoder_modules *m)
{
    const tally_layer_name input = tally_build_last(k);

    if (m->normalizes_first) add_norm(k, m->feed_forward_norm);
    tally_build(k, m->up, "linear:out=%zu,gelu=%s", k->b.hidden,
                k->b.activation ? "false" : "true");
    if (k->b.activation) tally_build(k, "", "%s", k->b.activation);
    tally_build(k, m->down, "linear:out=%zu", k->b.width);
    tally_build_dropout(k, k->b.dropout);
    tally_build(k, "", "residual:from=%s", input.text);
    if (!m->normalizes_first) add_norm(k, m->feed_forward_norm);
}

void tally_build_encoder(tally_builder *k, const char *blocks,
                         const tally_encoder_modules *m)
{
    for (size_t i = 0; i < k->b.layers; i++) {
        tally_build_in(k, TALLY_IN_BLOCK, "%s.%zu.", blocks, i);
        add_attention(k, m, i + 1 == k->b.layers);
        add_feed_forward(k, m);
    }
}
