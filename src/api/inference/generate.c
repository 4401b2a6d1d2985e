/* generate.c — autoregressive text generation.
 *
 *     p <- softmax(logits after the last token of the context)
 *     sample the next token (sampling.c) and append it, until one ends the text
 *
 * The context holds as many tokens as a training sample, or as a pretrained model allows.
 * When it is full, its second half is kept.  Positions count from the start of the context,
 * so the KV cache is valid until then.  A model that cannot use the cache evaluates the whole
 * context for each token. */

#include "api/inference/inference.h"
#include "api/inference/prompt.h"
#include "api/inference/sampling.h"
#include "base/allocation.h"
#include "base/scalar.h"
#include "model/kv_cache.h"
#include "model/pretrained/pretrained.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

typedef struct generator {
    tally_inference *model;
    const tally_completion *options;
    tally_prompt prompt;
    size_t vocabulary;
    size_t length;         /* of the longest context */
    tally_kv_cache *cache; /* owned; NULL: none is used */
    uint32_t *context;
    tally_real *input;    /* the context as the network reads it without a cache */
    size_t count, cached; /* tokens in the context, and how many the cache has */
    tally_real *logits;   /* of one position; without a cache, of all */
    tally_real *scratch;  /* one value per token of the vocabulary */
    tally_arena arena;
} generator;

/* A model that was trained with BOS keeps it at the start. */
static void append(generator *g, uint32_t token)
{
    if (g->count == g->length) {
        const size_t first = g->model->tokens.adds_bos && g->length > 2;

        g->count = g->length / 2;
        g->cached = 0;
        memcpy(g->context + first, g->context + g->length - g->count + first,
               (g->count - first) * sizeof *g->context);
    }
    g->context[g->count++] = token;
}

/* ---- logits ---- */

static tally_status evaluate_context(generator *g)
{
    for (size_t i = 0; i < g->length; i++)
        g->input[i] = i < g->count ? (tally_real)g->context[i] : 0;
    return tally_logits_compute(&g->model->logits, g->model->weights.w, g->input, 1,
                                g->logits);
}

/* *z <- the logits of the token that follows the context. */
static tally_status next_logits(generator *g, tally_real **z)
{
    if (!g->cache) {
        *z = g->logits + (g->count - 1) * g->vocabulary;
        return evaluate_context(g);
    }
    *z = g->logits;
    const size_t first = tally_min(g->cached, tally_kv_cache_valid(g->cache, g->count));
    g->cached = g->count;
    return tally_kv_cache_decode(g->cache, g->model->weights.w, first,
                                 g->context + first, g->count - first, g->logits);
}

/* The logits at the first position must not depend on the last token. */
static tally_status check_causal(generator *g)
{
    const size_t bytes = g->vocabulary * sizeof *g->logits;

    if (g->length == 1 || g->vocabulary == 1) return TALLY_OK;
    g->count = g->length;
    TALLY_TRY(evaluate_context(g));
    memcpy(g->scratch, g->logits, bytes);
    g->context[g->length - 1] = 1;
    TALLY_TRY(evaluate_context(g));
    g->count = 0;
    if (memcmp(g->scratch, g->logits, bytes) == 0) return TALLY_OK;
    return TALLY_FAIL(UNSUPPORTED,
                      "model %.100s is not causal: it sees the tokens that it is to "
                      "predict, so it cannot generate text; train a transformer",
                      g->model->run.options->model);
}

static tally_status next_token(generator *g, uint64_t t, uint32_t *token)
{
    tally_real *p;

    TALLY_TRY(next_logits(g, &p));
    size_t best = tally_probabilities(g->model->run.options->loss, p, g->vocabulary);
    if (!isfinite(p[best]) || !(p[best] > 0))
        return TALLY_FAIL(DIVERGED, "the weights of this run are not finite");
    *token = tally_sample_token(g->options, t, p, g->vocabulary, best, g->scratch);
    append(g, *token);
    return TALLY_OK;
}

/* ---- a text ---- */

static const tally_pretrained *pretrained_of(const generator *g)
{
    return tally_net_of(&g->model->logits.net)->pretrained;
}

/* Rotary embeddings need no table, so the cache may be longer than the network's rows. */
static tally_status open_cache(generator *g)
{
    const tally_generation *o = &g->options->generation;
    const tally_pretrained *p = pretrained_of(g);
    size_t length = g->length;

    if (o->kv_cache == TALLY_KV_CACHE_OFF) return TALLY_OK;
    if (p && p->config.decoder.rotary && p->config.decoder.context > length)
        length = p->config.decoder.context;
    if (o->tokens < length && g->prompt.count + o->tokens < length)
        length = g->prompt.count + (size_t)o->tokens;
    tally_status status = tally_kv_cache_open(&g->cache, &g->model->logits.net, length);

    if (!status) g->length = length;
    if (status != TALLY_UNSUPPORTED || o->kv_cache == TALLY_KV_CACHE_ON) return status;
    tally_error_clear();
    return TALLY_OK;
}

/* Without a cache the context is padded to a whole row, whose length LongRoPE would see. */
static tally_status check_padding(const generator *g)
{
    const tally_pretrained *p = pretrained_of(g);
    const tally_rope *r = p ? &p->config.decoder.rope : NULL;

    if (g->cache || !r || r->scaling != TALLY_ROPE_LONGROPE ||
        (double)g->length <= r->context)
        return TALLY_OK;
    return TALLY_FAIL(
        UNSUPPORTED,
        "a model with longrope generates only with the KV cache; remove --kv-cache off");
}

static tally_status open_context(generator *g)
{
    TALLY_TRY(tally_prompt_encode(&g->prompt, &g->model->tokens, g->options));
    TALLY_TRY(open_cache(g));
    TALLY_TRY(check_padding(g));
    if (g->prompt.count > g->length && (pretrained_of(g) || g->options->message_count))
        return TALLY_FAIL(OPTION,
                          "the prompt has %zu tokens, but the context holds %zu",
                          g->prompt.count, g->length);
    g->context = tally_arena_allocate(&g->arena, g->length, sizeof *g->context);
    g->input = tally_arena_allocate(&g->arena, g->length, sizeof *g->input);
    g->scratch = tally_arena_allocate(&g->arena, g->vocabulary, sizeof *g->scratch);
    g->logits = tally_arena_allocate(
        &g->arena, (g->cache ? 1 : g->length) * g->vocabulary, sizeof *g->logits);
    TALLY_TRY(tally_arena_check(&g->arena, "a context of %zu tokens", g->length));
    if (!g->cache) TALLY_TRY(check_causal(g));
    for (size_t i = 0; i < g->prompt.count; i++)
        append(g, g->prompt.token[i]);
    return TALLY_OK;
}

/* What is shown of a token: nothing of a special one, and not the space that the tokenizer
 * or a chat format puts before a text. */
static tally_passage text_of(generator *g, uint32_t token)
{
    const tally_tokens *t = &g->model->tokens;
    tally_passage text = tally_token_text(t, token);

    if (text.n == 0 || tally_token_type_of(t, token) == TALLY_TOKEN_CONTROL)
        return (tally_passage){"", 0};
    if (g->prompt.starts_text && (t->adds_space || g->options->message_count) &&
        text.at[0] == ' ')
        text = (tally_passage){text.at + 1, text.n - 1};
    g->prompt.starts_text = false;
    return text;
}

static tally_status generate(generator *g, tally_token_callback *emit, void *context)
{
    TALLY_TRY(open_context(g));
    for (uint64_t t = 0; t < g->options->generation.tokens; t++) {
        uint32_t token = 0;

        TALLY_TRY(next_token(g, t, &token));
        if (token == g->prompt.end_of_turn ||
            tally_token_stops(&g->model->tokens, token))
            break;
        const tally_passage text = text_of(g, token);

        if (!emit(context, text.at, text.n)) break;
    }
    return TALLY_OK;
}

tally_status tally_inference_complete(tally_inference *model,
                                      const tally_completion *options,
                                      tally_token_callback *emit, void *context)
{
    const double temperature = options->generation.temperature;
    generator g = {.model = model,
                   .options = options,
                   .vocabulary = model->source.classes,
                   .length = model->source.features};

    if (model->kind != TALLY_INPUT_TEXT)
        return TALLY_FAIL(OPTION,
                          "%s was not trained on a text (--data text:file=FILE), so it "
                          "cannot generate one; use tally predict",
                          model->path);
    if (!(temperature >= 0) || isinf(temperature))
        return TALLY_FAIL(OPTION, "temperature=%g is not in [0, inf)", temperature);
    if (!(options->top_p >= 0 && options->top_p <= 1))
        return TALLY_FAIL(OPTION, "top_p=%g is not in [0, 1]", options->top_p);
    tally_status status = generate(&g, emit, context);

    tally_kv_cache_close(g.cache);
    free(g.prompt.token);
    tally_arena_free(&g.arena);
    return status;
}

tally_status tally_inference_generate(tally_inference *model,
                                      const tally_generation *options,
                                      tally_token_callback *emit, void *context)
{
    return tally_inference_complete(model, &(tally_completion){.generation = *options},
                                    emit, context);
}
