/* transformer.c — a decoder-only language model that predicts each next token.
 *
 *     x = token embedding + position embedding
 *     `layers` times:  x <- x + attention(norm x),  x <- x + U gelu(W norm x + b) + c
 *     z = T norm x,  T: the token embedding if weights are tied
 *
 * Vaswani et al., Attention Is All You Need, 2017, arXiv:1706.03762, as modified by
 * Radford et al., Language Models are Unsupervised Multitask Learners, 2019 (GPT-2),
 * section 2.3: pre-normalization, and the last weights of each residual branch are
 * initialized 1/sqrt(2 layers) times as large.  The feed-forward width is 4 times that
 * of x. */

#include "model/branch.h"
#include "model/model.h"
#include "model/net.h"

#include <math.h>
#include <stdio.h>

typedef struct transformer {
    uint64_t layers, heads, width, block;
    int positions, form;
    bool tied;
    double deviation, dropout;
} transformer;

enum { LEARNED, ROTARY };

enum { ERF, TANH };

static const tally_option options[] = {
    TALLY_OPTION(COUNT, transformer, layers, "4", "[1, 1000]",
                 "number of transformer blocks (attention and a feed-forward "
                 "network)"),
    TALLY_OPTION(COUNT, transformer, heads, "4", "[1, 65536]",
                 "number of attention heads; must divide the width"),
    TALLY_OPTION(COUNT, transformer, width, "128", "[1, 536870911]", "model dimension"),
    TALLY_OPTION(COUNT, transformer, block, "64", "[1, 2147483647]",
                 "context length in tokens"),
    TALLY_OPTION(CHOICE, transformer, positions, "learned", "learned|rotary",
                 "position encoding: learned embeddings, or rotary "
                 "embeddings (RoPE)"),
    TALLY_OPTION(FLAG, transformer, tied, "true", NULL,
                 "tie the output layer's weights to the token embedding"),
    TALLY_OPTION(REAL, transformer, deviation, "0.02", "(0, inf)",
                 "standard deviation of the initial weights"),
    TALLY_OPTION(REAL, transformer, dropout, "0", "[0, 1)",
                 "dropout probability after the embedding and on each "
                 "residual branch"),
    TALLY_OPTION(CHOICE, transformer, form, "erf", "erf|tanh",
                 "gelu: exact (erf), or the tanh approximation that GPT-2 uses"),
    TALLY_END,
};

static tally_status add_dropout(const transformer *o, tally_net *net)
{
    char spec[64];

    if (o->dropout <= 0) return TALLY_OK;
    snprintf(spec, sizeof spec, "dropout:rate=%.17g", o->dropout);
    return tally_net_add(net, spec);
}

static tally_status add_attention(const transformer *o, tally_net *net, double last)
{
    char spec[160];
    tally_branch around;

    TALLY_TRY(tally_branch_open(&around, net));
    TALLY_TRY(tally_net_add(net, "layer_norm"));
    snprintf(spec, sizeof spec,
             "attention:heads=%llu,rotary=%s,deviation=%.17g,out_deviation=%.17g",
             (unsigned long long)o->heads, o->positions == ROTARY ? "true" : "false",
             o->deviation, last);
    TALLY_TRY(tally_net_add(net, spec));
    TALLY_TRY(add_dropout(o, net));
    return tally_branch_close(&around, net);
}

static tally_status add_linear(const transformer *o, tally_net *net, double last)
{
    char spec[160];
    tally_branch around;

    TALLY_TRY(tally_branch_open(&around, net));
    TALLY_TRY(tally_net_add(net, "layer_norm"));
    snprintf(spec, sizeof spec, "linear:out=%llu,gelu=%s,deviation=%.17g",
             4 * (unsigned long long)o->width, o->form == ERF ? "true" : "false",
             o->deviation);
    TALLY_TRY(tally_net_add(net, spec));
    if (o->form == TANH) TALLY_TRY(tally_net_add(net, "gelu:form=tanh"));
    snprintf(spec, sizeof spec, "linear:out=%llu,deviation=%.17g",
             (unsigned long long)o->width, last);
    TALLY_TRY(tally_net_add(net, spec));
    TALLY_TRY(add_dropout(o, net));
    return tally_branch_close(&around, net);
}

static tally_status build(const void *chosen, tally_net *net, size_t features,
                          size_t classes)
{
    const transformer *o = chosen;
    double last = o->deviation / sqrt(2 * (double)o->layers);
    char spec[160];

    if (net->labels != features)
        return TALLY_FAIL(MISMATCH,
                          "model transformer needs text data, with one label per "
                          "position; this dataset has %zu features and %zu labels per "
                          "sample",
                          features, net->labels);
    snprintf(spec, sizeof spec,
             "embedding:tokens=%zu,width=%llu,places=%s,"
             "deviation=%.17g",
             classes, (unsigned long long)o->width,
             o->positions == LEARNED ? "true" : "false", o->deviation);
    TALLY_TRY(tally_net_add(net, spec));
    TALLY_TRY(add_dropout(o, net));
    for (uint64_t i = 0; i < o->layers; i++) {
        TALLY_TRY(add_attention(o, net, last));
        TALLY_TRY(add_linear(o, net, last));
    }
    TALLY_TRY(tally_net_add(net, "layer_norm"));
    snprintf(spec, sizeof spec, "linear:out=%zu,bias=false,deviation=%.17g", classes,
             o->deviation);
    return tally_net_add(net, o->tied ? "linear:tied=embedding1" : spec);
}

static size_t length(const void *chosen)
{
    return (size_t)((const transformer *)chosen)->block;
}

const tally_model_ops tally_model_transformer = {
    .about = {.name = "transformer",
              .brief = "decoder-only transformer language model (GPT)",
              .paper = "arXiv:1706.03762",
              .options = options,
              .options_size = sizeof(transformer),
              .brings = "rule=adamw"},
    .build = build,
    .length = length,
};
