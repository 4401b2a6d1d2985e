/* kv_cache.h — incremental decoding of a language model with a KV cache. */

#ifndef TALLY_MODEL_KV_CACHE_H
#define TALLY_MODEL_KV_CACHE_H

#include "tally/model.h"

typedef struct tally_kv_cache tally_kv_cache;

/* Opens an empty cache of `length` positions for the network f, which is borrowed until the
 * cache is closed.  Unless f has learned position embeddings, that may exceed the length of
 * its rows.  Returns TALLY_UNSUPPORTED if f combines positions other than by causal
 * attention, or TALLY_MEMORY. */
tally_status tally_kv_cache_open(tally_kv_cache **cache, const tally_objective *f,
                                 size_t length);

/* How many of its positions the cache can keep for a sequence of this length: all, or none
 * when LongRoPE changes its frequencies at that length. */
size_t tally_kv_cache_valid(const tally_kv_cache *cache, size_t length);

/* Runs the model on count >= 1 tokens at the positions from `position` on, and writes the
 * logits that follow the last one: f->source->classes values.  All earlier positions must
 * be valid in the cache; later ones are dropped from it.  Matrix multiplications are in
 * tally_real, whatever the precision of f. */
tally_status tally_kv_cache_decode(tally_kv_cache *cache, const tally_real *w,
                                   size_t position, const uint32_t *tokens,
                                   size_t count, tally_real *logits);

void tally_kv_cache_close(tally_kv_cache *cache);

#endif
