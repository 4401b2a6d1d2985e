/* kv_cache.c — incremental decoding of a language model with a KV cache.
 *
 *     prefill    all tokens but the last, up to the last attention layer: no logits
 *     decode     the last token, through all layers
 *
 * Both plans are derived from the model's evaluation graph (graph/incremental.c), so layers
 * need no code for them.  State: the keys and values of every position in every attention
 * layer. */

#include "model/kv_cache.h"

#include "base/system/memory.h"
#include "graph/incremental.h"
#include "model/net.h"

#include <stdio.h>
#include <stdlib.h>

enum { CACHE = NET_SLOTS, LENGTH }; /* input slots */

enum { PREFILL_MOST = 512 }; /* tokens in one pass; it bounds the activations */

enum { PREFILL, DECODE, PLANS };

struct tally_kv_cache {
    const tally_objective *f;
    size_t length;             /* positions that it can hold */
    size_t filled;             /* positions that it holds */
    size_t stable_length;      /* see graph/incremental.h */
    tally_graph *graph[PLANS]; /* owned, as is all below */
    tally_graph_plan *plan[PLANS];
    tally_real *keys_and_values;
};

/* Converts one layer at a time, so that an error names the layer. */
static void add_nodes(tally_incremental *d, const tally_net *net, bool has_logits)
{
    net_weights w = {.prefers_define = true};
    char name[TALLY_NAME_MOST + 8];

    tally_net_nodes(net, d->g, false, &w);
    if (!d->g->status) d->tokens = w.y[0];
    for (size_t i = 0; i < net->count && !d->g->status; i++) {
        const size_t cached = d->cache_values;

        snprintf(name, sizeof name, "layer %s", net->layers[i].name);
        tally_graph_name(d->g, name);
        tally_node *y = tally_incremental_node(d, w.y[i + 1]);

        if (d->cache_values > cached && !has_logits) /* an output makes the layer run */
            tally_output(d->g, tally_sum_over(d->g, y, TALLY_ALL), 0, 0);
        if (i + 1 == net->count && has_logits) tally_output(d->g, y, 0, 0);
    }
    tally_graph_name(d->g, NULL);
    tally_net_weights_close(&w);
}

static tally_status plan(tally_kv_cache *c, const tally_net *net, size_t which,
                         size_t *cache_values)
{
    const size_t rows = c->length < PREFILL_MOST ? c->length : PREFILL_MOST;
    tally_incremental d = {.g = c->graph[which] = tally_graph_open(TALLY_EVALUATES),
                           .context = c->length,
                           .position_slot = NET_POSITIONS,
                           .cache_slot = CACHE,
                           .length_slot = LENGTH};

    if (!d.g) return TALLY_FAIL(MEMORY, "no memory for a graph");
    add_nodes(&d, net, which == DECODE);
    tally_incremental_close(&d);
    *cache_values = d.cache_values;
    c->stable_length = d.stable_length;
    return tally_graph_plan_open(&c->plan[which], d.g, which == DECODE ? 1 : rows);
}

static tally_status open_cache(tally_kv_cache *c)
{
    size_t count, values = 0;
    const tally_layer *layers = tally_net_layers(c->f, &count);

    if (count == 0 || layers->net->samples.count != 2 ||
        layers->net->labels != layers->in || layers->net->packed_length)
        return TALLY_FAIL(UNSUPPORTED, "a KV cache needs a network that predicts one "
                                       "token at each position of a sequence");
    TALLY_TRY(plan(c, layers->net, PREFILL, &values));
    TALLY_TRY(plan(c, layers->net, DECODE, &values));
    TALLY_TRY(tally_memory_check((double)values * sizeof(tally_real),
                                 "a KV cache of %zu tokens", c->length));
    c->keys_and_values = calloc(values + 1, sizeof *c->keys_and_values);
    if (!c->keys_and_values)
        return TALLY_FAIL(MEMORY, "no memory for a KV cache of %zu tokens", c->length);
    return TALLY_OK;
}

tally_status tally_kv_cache_open(tally_kv_cache **cache, const tally_objective *f,
                                 size_t length)
{
    *cache = calloc(1, sizeof **cache);
    if (!*cache) return TALLY_FAIL(MEMORY, "no memory for a KV cache");
    **cache = (tally_kv_cache){.f = f, .length = length};
    tally_status status = open_cache(*cache);

    if (!status) return TALLY_OK;
    tally_kv_cache_close(*cache);
    *cache = NULL;
    return status;
}

size_t tally_kv_cache_valid(const tally_kv_cache *cache, size_t length)
{
    const size_t limit = cache->stable_length;

    return limit && (length > limit) != (cache->filled > limit) ? 0 : cache->filled;
}

/* Appends at most PREFILL_MOST tokens to the cache; or one, if logits are wanted. */
static tally_status append(tally_kv_cache *c, const tally_real *w,
                           const uint32_t *tokens, size_t count, tally_real length,
                           tally_real *logits)
{
    tally_real x[PREFILL_MOST], positions[PREFILL_MOST], unused;
    tally_graph_pass pass = {.buffers = c->f->buffers, .weight = 1};

    for (size_t i = 0; i < count; i++) {
        x[i] = (tally_real)tokens[i];
        positions[i] = (tally_real)(c->filled + i);
    }
    pass.count[0] = count;
    pass.input[NET_SAMPLES] = x;
    pass.input[NET_WEIGHTS] = w;
    pass.input[NET_POSITIONS] = positions;
    pass.input[CACHE] = c->keys_and_values;
    pass.input[LENGTH] = &length;
    pass.output[0] = logits ? logits : &unused;
    TALLY_TRY(tally_graph_plan_run(c->plan[logits ? DECODE : PREFILL], &pass));
    c->filled += count;
    return TALLY_OK;
}

tally_status tally_kv_cache_decode(tally_kv_cache *cache, const tally_real *w,
                                   size_t position, const uint32_t *tokens,
                                   size_t count, tally_real *logits)
{
    const size_t valid = tally_kv_cache_valid(cache, position + count);
    const tally_real length = (tally_real)(position + count);

    if (count == 0 || position > valid || count > cache->length - position)
        return TALLY_FAIL(
            MISMATCH,
            "cannot decode %zu tokens at position %zu: the KV cache holds "
            "%zu of at most %zu positions",
            count, position, valid, cache->length);
    cache->filled = position;
    for (size_t i = 0, n; i + 1 < count; i += n) {
        n = count - 1 - i < PREFILL_MOST ? count - 1 - i : PREFILL_MOST;
        TALLY_TRY(append(cache, w, tokens + i, n, length, NULL));
    }
    return append(cache, w, tokens + count - 1, 1, length, logits);
}

void tally_kv_cache_close(tally_kv_cache *cache)
{
    if (!cache) return;
    for (size_t i = 0; i < PLANS; i++) {
        tally_graph_plan_close(cache->plan[i]);
        tally_graph_close(cache->graph[i]);
    }
    free(cache->keys_and_values);
    free(cache);
}
