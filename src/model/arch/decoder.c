/* decoder.c — the layers of a decoder-only language model.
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
#include "model/branch.h"
#include "model/model.h"
#include "model/net.h"

#include <stdio.h>
#include <stdlib.h>

static const char *word(bool flag)
{
    return flag ? "true" : "false";
}

static double out_deviation(const tally_decoder *d)
{
    return d->deviation / sqrt(2 * (double)d->layers);
}

static tally_status add_dropout(const tally_decoder *d, tally_net *net)
{
    return d->dropout > 0 ? tally_net_addf(net, "dropout:rate=%.17g", d->dropout)
                          : TALLY_OK;
}

static tally_status add_norm(const tally_decoder *d, tally_net *net)
{
    return tally_net_addf(net, "%s_norm:epsilon=%.17g", d->rms_norm ? "rms" : "layer",
                          d->epsilon);
}

/* 0: the default. */
static double scale_of(const tally_decoder *d, size_t i)
{
    if (!d->unscaled && !d->scaled_by_layer) return 0;
    return (d->unscaled ? 1 : 1 / sqrt((double)d->head_width)) /
           (d->scaled_by_layer ? (double)(i + 1) : 1);
}

static tally_status add_attention(const tally_decoder *d, tally_net *net, size_t i)
{
    const tally_rope *r = &d->rope;
    size_t length;
    const char *scaling =
        tally_option_word(TALLY_ROPE_SCALINGS, (int)r->scaling, &length);
    const char *bias = d->qkv_bias ? "qkv" : "none";
    char rope[256] = "";

    if (d->rotary)
        snprintf(rope, sizeof rope,
                 ",rotary=true,rope_theta=%.17g,rope_scaling=%.*s,rope_factor=%.17g,"
                 "rope_low=%.17g,rope_high=%.17g,rope_context=%.0f",
                 r->theta, (int)length, scaling, r->factor, r->low, r->high,
                 r->context);
    return tally_net_addf(net,
                          "attention:heads=%zu,kv_heads=%zu,head_width=%zu,window=%zu,"
                          "projections=%s,bias=%s,qk_norm=%s,epsilon=%.17g,scale=%.17g,"
                          "deviation=%.17g,out_deviation=%.17g%s",
                          d->heads, d->kv_heads, d->head_width,
                          d->windowed[i] ? d->window : 0,
                          d->separate ? "separate" : "fused",
                          d->out_bias ? "all" : bias, word(d->qk_norm), d->epsilon,
                          scale_of(d, i), d->deviation, out_deviation(d), rope);
}

static tally_status add_feed_forward(const tally_decoder *d, tally_net *net)
{
    const bool fused = !d->activation && d->ffn_bias;

    if (d->swiglu)
        return tally_net_addf(
            net, "swiglu:hidden=%zu,bias=%s,deviation=%.17g,out_deviation=%.17g",
            d->hidden, word(d->ffn_bias), d->deviation, out_deviation(d));
    TALLY_TRY(tally_net_addf(net, "linear:out=%zu,bias=%s,gelu=%s,deviation=%.17g",
                             d->hidden ? d->hidden : 4 * d->width, word(d->ffn_bias),
                             word(fused), d->deviation));
    if (!fused) TALLY_TRY(tally_net_add(net, d->activation ? d->activation : "gelu"));
    return tally_net_addf(net, "linear:out=%zu,bias=%s,deviation=%.17g", d->width,
                          word(d->ffn_bias), out_deviation(d));
}

static tally_status add_block(const tally_decoder *d, tally_net *net, size_t i)
{
    for (int branch = 0; branch < 2; branch++) {
        tally_branch around;

        TALLY_TRY(tally_branch_open(&around, net));
        TALLY_TRY(add_norm(d, net));
        TALLY_TRY(branch == 0 ? add_attention(d, net, i) : add_feed_forward(d, net));
        TALLY_TRY(add_dropout(d, net));
        TALLY_TRY(tally_branch_close(&around, net));
    }
    return TALLY_OK;
}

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

tally_status tally_decoder_build(const tally_decoder *d, tally_net *net)
{
    net->decoder = malloc(sizeof *d);
    if (!net->decoder) return TALLY_FAIL(MEMORY, "no memory for a model");
    *net->decoder = *d;
    TALLY_TRY(tally_net_addf(
        net, "embedding:tokens=%zu,width=%zu,places=%s,context=%zu,deviation=%.17g",
        d->vocabulary, d->width, word(!d->rotary), d->rotary ? 0 : d->context,
        d->deviation));
    TALLY_TRY(add_dropout(d, net));
    for (size_t i = 0; i < d->layers; i++)
        TALLY_TRY(add_block(d, net, i));
    TALLY_TRY(add_norm(d, net));
    if (d->tied) return tally_net_add(net, "linear:tied=embedding1");
    return tally_net_addf(net, "linear:out=%zu,bias=false,deviation=%.17g",
                          d->vocabulary, d->deviation);
}
