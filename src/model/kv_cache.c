/* kv_cache.c — incremental decoding of a language model with a KV cache.
 *
 * The plan is derived from the model's evaluation graph (graph/incremental.c), so layers
 * need no code for it.  A token costs one position instead of the whole context, and a
 * prompt is prefilled in chunks of tokens.  State: the keys and values of every position
 * in every attention layer. */

#include "model/kv_cache.h"

#include "graph/incremental.h"
#include "model/net.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { POSITIONS = NET_SLOTS, CACHE }; /* input slots */

/* Tokens in one pass: enough for efficient matrix multiplications, and few enough that
 * the logits of a large vocabulary stay small. */
enum { CHUNK = 32 };

struct tally_kv_cache {
    const tally_objective *f;
    size_t length;      /* the context length */
    size_t filled;      /* positions in the cache */
    tally_graph *graph; /* owned, as is all below */
    tally_graph_plan *plan;
    tally_real *keys_and_values;
    tally_real *logits; /* CHUNK × classes */
};

/* Converts one layer at a time, so that an error names the layer. */
static void add_nodes(tally_incremental *d, const tally_net *net)
{
    net_weights w = {.prefers_define = true};
    tally_node *y = tally_net_nodes(net, d->g, false, &w);
    char name[TALLY_NAME_MOST + 8];

    if (!d->g->status) {
        d->tokens = w.y[0];
        for (size_t i = 0; i < net->count; i++) {
            snprintf(name, sizeof name, "layer %s", net->layers[i].name);
            tally_graph_name(d->g, name);
            y = tally_incremental_node(d, w.y[i + 1]);
        }
        tally_graph_name(d->g, NULL);
        tally_output(d->g, y, 0, 0);
    }
    tally_net_weights_close(&w);
}

static tally_status open_cache(tally_kv_cache *c)
{
    size_t count;
    const tally_layer *layers = tally_net_layers(c->f, &count);

    if (count == 0 || layers->net->samples.count != 2 ||
        layers->net->labels != layers->in)
        return TALLY_FAIL(UNSUPPORTED, "a KV cache needs a network that predicts one "
                                       "token at each position of a sequence");
    c->length = layers->in;
    c->graph = tally_graph_open(TALLY_EVALUATES);
    if (!c->graph) return TALLY_FAIL(MEMORY, "no memory for a graph");
    tally_incremental d = {
        .g = c->graph, .position_slot = POSITIONS, .cache_slot = CACHE};

    add_nodes(&d, layers->net);
    tally_incremental_close(&d);
    TALLY_TRY(tally_graph_plan_open(&c->plan, c->graph, CHUNK));
    c->keys_and_values = calloc(d.cache_values + 1, sizeof *c->keys_and_values);
    c->logits = tally_allocate(CHUNK * c->f->source->classes, sizeof *c->logits);
    if (!c->keys_and_values || !c->logits)
        return TALLY_FAIL(MEMORY, "no memory for a KV cache of %zu positions",
                          c->length);
    return TALLY_OK;
}

tally_status tally_kv_cache_open(tally_kv_cache **cache, const tally_objective *f)
{
    *cache = calloc(1, sizeof **cache);
    if (!*cache) return TALLY_FAIL(MEMORY, "no memory for a KV cache");
    (*cache)->f = f;
    tally_status status = open_cache(*cache);

    if (!status) return TALLY_OK;
    tally_kv_cache_close(*cache);
    *cache = NULL;
    return status;
}

/* Appends at most CHUNK tokens to the cache, and leaves their logits in c->logits. */
static tally_status run_chunk(tally_kv_cache *c, const tally_real *w,
                              const uint32_t *tokens, size_t count)
{
    tally_real x[CHUNK], positions[CHUNK];
    tally_graph_pass pass = {.buffers = c->f->buffers, .weight = 1};

    for (size_t i = 0; i < count; i++) {
        x[i] = (tally_real)tokens[i];
        positions[i] = (tally_real)(c->filled + i);
    }
    pass.count[0] = count;
    pass.input[NET_SAMPLES] = x;
    pass.input[NET_WEIGHTS] = w;
    pass.input[POSITIONS] = positions;
    pass.input[CACHE] = c->keys_and_values;
    pass.output[0] = c->logits;
    TALLY_TRY(tally_graph_plan_run(c->plan, &pass));
    c->filled += count;
    return TALLY_OK;
}

tally_status tally_kv_cache_decode(tally_kv_cache *cache, const tally_real *w,
                                   size_t position, const uint32_t *tokens,
                                   size_t count, tally_real *logits)
{
    const size_t classes = cache->f->source->classes;

    if (count == 0 || position > cache->filled || count > cache->length - position)
        return TALLY_FAIL(
            MISMATCH,
            "cannot decode %zu tokens at position %zu: the KV cache holds "
            "%zu of at most %zu positions",
            count, position, cache->filled, cache->length);
    cache->filled = position;
    for (size_t i = 0; i < count; i += CHUNK)
        TALLY_TRY(
            run_chunk(cache, w, tokens + i, count - i < CHUNK ? count - i : CHUNK));
    memcpy(logits, cache->logits + (count - 1) % CHUNK * classes,
           classes * sizeof *logits);
    return TALLY_OK;
}

void tally_kv_cache_close(tally_kv_cache *cache)
{
    if (!cache) return;
    tally_graph_plan_close(cache->plan);
    tally_graph_close(cache->graph);
    free(cache->keys_and_values);
    free(cache->logits);
    free(cache);
}
