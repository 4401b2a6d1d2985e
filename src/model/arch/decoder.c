/* decoder.c — the parts of a decoder-only language model.  In their usual order:
 *
 *     x = token embedding, plus a position embedding unless attention is rotary
 *     `layers` times:  x <- x + attention(norm x),  x <- x + feed_forward(norm x)
 *     z = T norm x,  T: the token embedding if weights are tied
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, as modified by
 * Radford et al., Language Models are Unsupervised Multitask Learners, 2019 (GPT-2),
 * section 2.3: pre-normalization, and the last weights of each residual branch are
 * initialized 1/sqrt(2 layers) times as large.  Touvron et al., LLaMA, 2023,
 * arXiv:2302.13971, section 2.2, has RMSNorm, SwiGLU and rotary embeddings. */

#include "model/arch/decoder.h"

#include "base/text.h"
#include "model/model.h"
#include "model/net.h"

#include <stdio.h>
#include <stdlib.h>

enum { MAX_SPEC = 1024 + 2 * 16 * TALLY_ROPE_MAX_DIVISORS };

static const char *word(bool flag)
{
    return flag ? "true" : "false";
}

static double out_deviation(const tally_decoder *d)
{
    return d->deviation / sqrt(2 * (double)d->layers);
}

static double or_1(double factor)
{
    return factor > 0 ? factor : 1;
}

static tally_status add_dropout(const tally_decoder *d, tally_net *net)
{
    return d->dropout > 0 ? tally_net_addf(net, "dropout:rate=%.17g", d->dropout)
                          : TALLY_OK;
}

static void continue_stream(tally_stack *s)
{
    snprintf(s->stream, sizeof s->stream, "%s", s->net->layers[s->net->count - 1].name);
}

/* ---- the parts ---- */

tally_status tally_add_embedding(tally_stack *s)
{
    const tally_decoder *d = s->d;
    char padding[32] = "";

    if (d->has_padding) snprintf(padding, sizeof padding, ",padding=%zu", d->padding);
    TALLY_TRY(tally_net_addf(s->net,
                             "embedding:tokens=%zu,width=%zu,places=%s,context=%zu,"
                             "deviation=%.17g,scale=%.17g%s",
                             d->vocabulary, d->width, word(!d->rotary),
                             d->rotary ? 0 : d->context, d->deviation,
                             or_1(d->embedding_scale), padding));
    TALLY_TRY(add_dropout(d, s->net));
    continue_stream(s);
    return TALLY_OK;
}

tally_status tally_add_norm(tally_stack *s)
{
    return tally_net_addf(s->net, "%s_norm:epsilon=%.17g%s",
                          s->d->rms_norm ? "rms" : "layer", s->d->epsilon,
                          s->d->unit_offset ? ",unit_offset=true" : "");
}

/* 0: the default. */
static double scale_of(const tally_decoder *d, size_t i)
{
    if (!d->unscaled && !d->scaled_by_layer) return d->attention_scale;
    return (d->unscaled ? 1 : 1 / sqrt((double)d->head_width)) /
           (d->scaled_by_layer ? (double)(i + 1) : 1);
}

static void append_rope(const tally_decoder *d, const tally_rope *r, char *spec,
                        size_t used)
{
    static const char *const lists[] = {",rope_short=", ",rope_long="};
    size_t length;
    const char *scaling =
        tally_option_word(TALLY_ROPE_SCALINGS, (int)r->scaling, &length);

    tally_text_append(
        spec, MAX_SPEC, &used,
        ",rotary=true,rope_theta=%.17g,rope_scaling=%.*s,rope_factor=%.17g,"
        "rope_low=%.17g,rope_high=%.17g,rope_context=%.0f,rope_width=%zu,"
        "rope_magnitude=%.17g,rope_truncate=%s",
        r->theta, (int)length, scaling, r->factor, r->low, r->high, r->context,
        d->rotated, or_1(r->magnitude), word(!r->unrounded));
    for (size_t k = 0; k < 2; k++)
        for (size_t i = 0; i < TALLY_ROPE_MAX_DIVISORS && r->divisors[k][i] > 0; i++)
            tally_text_append(spec, MAX_SPEC, &used, "%s%.9g", i ? "+" : lists[k],
                              (double)r->divisors[k][i]);
}

tally_status tally_add_attention(tally_stack *s)
{
    const tally_decoder *d = s->d;
    const bool is_windowed = d->windowed[s->block];
    const char *bias = d->qkv_bias ? "qkv" : "none";
    const char *fused = d->interleaved ? "interleaved" : "fused";
    char spec[MAX_SPEC];
    size_t used = 0;

    tally_text_append(
        spec, MAX_SPEC, &used,
        "attention:heads=%zu,kv_heads=%zu,head_width=%zu,window=%zu,projections=%s,"
        "bias=%s,qk_norm=%s,norm_over=%s,unit_offset=%s,epsilon=%.17g,scale=%.17g,"
        "cap=%.17g,deviation=%.17g,out_deviation=%.17g",
        d->heads, d->kv_heads, d->head_width, is_windowed ? d->window : 0,
        d->separate ? "separate" : fused, d->out_bias ? "all" : bias, word(d->qk_norm),
        d->qk_norm_over_all ? "all" : "head", word(d->qk_norm && d->unit_offset),
        d->epsilon, scale_of(d, s->block), d->attention_cap, d->deviation,
        out_deviation(d));
    if (d->rotary && !d->unrotated[s->block])
        append_rope(
            d, is_windowed && d->window_rope.theta > 0 ? &d->window_rope : &d->rope,
            spec, used);
    return tally_net_add(s->net, spec);
}

tally_status tally_add_feed_forward(tally_stack *s)
{
    const tally_decoder *d = s->d;
    const bool fused = !d->activation && d->ffn_bias;

    if (d->swiglu)
        return tally_net_addf(s->net,
                              "swiglu:hidden=%zu,bias=%s,activation=%s,fused=%s,"
                              "deviation=%.17g,out_deviation=%.17g",
                              d->hidden, word(d->ffn_bias),
                              d->gelu_gate ? "gelu_tanh" : "silu", word(d->fused_gate),
                              d->deviation, out_deviation(d));
    TALLY_TRY(tally_net_addf(s->net, "linear:out=%zu,bias=%s,gelu=%s,deviation=%.17g",
                             d->hidden ? d->hidden : 4 * d->width, word(d->ffn_bias),
                             word(fused), d->deviation));
    if (!fused)
        TALLY_TRY(tally_net_add(s->net, d->activation ? d->activation : "gelu"));
    return tally_net_addf(s->net, "linear:out=%zu,bias=%s,deviation=%.17g", d->width,
                          word(d->ffn_bias), out_deviation(d));
}

tally_status tally_add_residual(tally_stack *s)
{
    TALLY_TRY(add_dropout(s->d, s->net));
    TALLY_TRY(tally_net_addf(s->net, "residual:from=%s,scale=%.17g", s->stream,
                             or_1(s->d->residual_scale)));
    continue_stream(s);
    return TALLY_OK;
}

tally_status tally_add_fork(tally_stack *s)
{
    return s->d->parallel ? tally_net_addf(s->net, "branch:from=%s", s->block_input)
                          : TALLY_OK;
}

tally_status tally_add_head(tally_stack *s)
{
    const tally_decoder *d = s->d;

    if (d->tied)
        return tally_net_addf(s->net, "linear:tied=embedding1,scale=%.17g,cap=%.17g",
                              or_1(d->logit_scale), d->logit_cap);
    return tally_net_addf(
        s->net, "linear:out=%zu,bias=false,deviation=%.17g,scale=%.17g,cap=%.17g",
        d->vocabulary, d->deviation, or_1(d->logit_scale), d->logit_cap);
}

/* ---- the network ---- */

tally_status tally_decoder_check_data(const char *model, const tally_net *net,
                                      size_t features)
{
    if (net->labels == features) return TALLY_OK;
    return TALLY_FAIL(MISMATCH,
                      "model %s needs text data, with one label per position; this "
                      "dataset has %zu feature%s and %zu label%s per sample; give "
                      "--data a .jsonl or .txt file",
                      model, features, tally_text_plural(features), net->labels,
                      tally_text_plural(net->labels));
}

static tally_status add_parts(tally_stack *s, const tally_decoder_part *part,
                              tally_part_listener listener)
{
    for (; part->add; part++) {
        const size_t first = s->net->layout->count;

        TALLY_TRY(part->add(s));
        if (listener.added) TALLY_TRY(listener.added(listener.context, s, part, first));
    }
    return TALLY_OK;
}

tally_status tally_decoder_build(const tally_decoder *d,
                                 const tally_decoder_parts *parts, tally_net *net,
                                 tally_part_listener listener)
{
    tally_stack s = {d, net};

    net->decoder = malloc(sizeof *d);
    if (!net->decoder) return TALLY_FAIL(MEMORY, "no memory for a model");
    *net->decoder = *d;
    TALLY_TRY(add_parts(&s, parts->input, listener));
    for (s.in_block = true; s.block < d->layers; s.block++) {
        snprintf(s.block_input, sizeof s.block_input, "%s", s.stream);
        TALLY_TRY(add_parts(&s, parts->block, listener));
    }
    s.in_block = false;
    return add_parts(&s, parts->output, listener);
}
