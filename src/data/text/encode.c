/* encode.c — tokenizes a passage of text.
 *
 * With BPE each distinct piece is merged only once: its tokens are cached under its
 * hash, and the cache is cleared when it is full. */

#include "data/text/characters.h"
#include "data/text/tokens.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum {
    CHUNK = 4096,
    MAX_CACHED = 1 << 20
}; /* tokens per call of the sink; cached pieces */

static tally_status report_unknown_character(const tally_tokens *t, const char *name,
                                             const char *at, size_t n, uint32_t code)
{
    char shown[16];

    if (code < 0x20 || code >= TALLY_BROKEN)
        snprintf(shown, sizeof shown, "byte %02x", (unsigned)(unsigned char)*at);
    else
        snprintf(shown, sizeof shown, "\"%.*s\"", (int)n, at);
    return TALLY_FAIL(FORMAT,
                      "%s: %s is not among the %zu characters of the vocabulary; a "
                      "model with tokens=bytes or bpe accepts any text",
                      name, shown, t->count);
}

static tally_status encode_characters(const tally_tokens *t, const char *name,
                                      tally_passage passage, tally_token_sink to)
{
    const char *p = passage.at, *end = p + passage.n;
    uint32_t chunk[CHUNK], code;
    size_t used = 0;

    while (p < end) {
        size_t n = tally_character_next(p, end, &code);

        if (!t->number[code]) return report_unknown_character(t, name, p, n, code);
        chunk[used++] = t->number[code] - 1;
        p += n;
        if (used < CHUNK && p < end) continue;
        to.take(to.context, chunk, used);
        used = 0;
    }
    return TALLY_OK;
}

static void encode_bytes(const tally_tokens *t, tally_passage passage,
                         tally_token_sink to)
{
    uint32_t chunk[CHUNK];

    for (size_t i = 0; i < passage.n; i += CHUNK) {
        size_t n = passage.n - i < CHUNK ? passage.n - i : CHUNK;

        for (size_t k = 0; k < n; k++)
            chunk[k] = t->bpe.byte[(unsigned char)passage.at[i + k]];
        to.take(to.context, chunk, n);
    }
}

/* ---- byte pair encoding ---- */

typedef struct piece {
    const char *at;
    size_t n;
    size_t first, count; /* its tokens */
} piece;

typedef struct piece_cache {
    tally_hash_map hashes;
    piece *at; /* owned */
    size_t capacity;
    uint32_t *token; /* owned; of all pieces */
    size_t used, token_capacity;
} piece_cache;

/* *found <- the index of a piece in the cache; *is_new: it has no tokens yet. */
static tally_status find(piece_cache *k, const char *at, size_t n, size_t *found,
                         bool *is_new)
{
    size_t before = k->hashes.count;

    for (uint64_t hash = XXH3_64bits(at, n);; hash++) {
        TALLY_TRY(tally_hash_map_insert(&k->hashes, hash, found));
        *is_new = *found == before;
        if (*is_new) break;
        if (k->at[*found].n == n && memcmp(k->at[*found].at, at, n) == 0)
            return TALLY_OK;
    }
    if (*found < k->capacity) return TALLY_OK;
    size_t capacity = k->capacity ? 2 * k->capacity : 4096;
    piece *grown = realloc(k->at, capacity * sizeof *grown);
    if (!grown) return TALLY_FAIL(MEMORY, "no memory for %zu categories", capacity);
    k->at = grown;
    k->capacity = capacity;
    return TALLY_OK;
}

static tally_status store_tokens(piece_cache *k, piece *p, const tally_bpe_workspace *j)
{
    if (j->count > k->token_capacity - k->used) {
        size_t capacity = 2 * (k->used + j->count) + CHUNK;
        uint32_t *grown = realloc(k->token, capacity * sizeof *grown);

        if (!grown) return TALLY_FAIL(MEMORY, "no memory for %zu tokens", capacity);
        k->token = grown;
        k->token_capacity = capacity;
    }
    memcpy(k->token + k->used, j->token, j->count * sizeof *k->token);
    p->first = k->used;
    p->count = j->count;
    k->used += j->count;
    return TALLY_OK;
}

static void clear_cache(piece_cache *k)
{
    tally_hash_map_close(&k->hashes);
    k->used = 0;
}

static tally_status encode_bpe(const tally_tokens *t, tally_passage passage,
                               tally_token_sink to, piece_cache *k,
                               tally_bpe_workspace *j)
{
    const char *p = passage.at, *end = p + passage.n;

    while (p < end) {
        size_t n = tally_piece_next(p, end), at;
        bool is_new = false;

        TALLY_TRY(find(k, p, n, &at, &is_new));
        if (is_new) {
            k->at[at] = (piece){.at = p, .n = n};
            TALLY_TRY(tally_bpe_merge(&t->bpe, p, n, j));
            TALLY_TRY(store_tokens(k, &k->at[at], j));
        }
        to.take(to.context, k->token + k->at[at].first, k->at[at].count);
        if (k->hashes.count == MAX_CACHED) clear_cache(k);
        p += n;
    }
    return TALLY_OK;
}

tally_status tally_tokens_encode(const tally_tokens *t, const char *name,
                                 tally_passage passage, tally_token_sink to)
{
    piece_cache k = {0};
    tally_bpe_workspace j = {0};

    if (passage.n == 0) return TALLY_OK; /* passage.at may be NULL then */
    if (t->kind == TALLY_BY_CHARACTERS) return encode_characters(t, name, passage, to);
    if (t->kind == TALLY_BY_BYTES) {
        encode_bytes(t, passage, to);
        return TALLY_OK;
    }
    tally_status status = encode_bpe(t, passage, to, &k, &j);
    tally_hash_map_close(&k.hashes);
    free(k.at);
    free(k.token);
    tally_bpe_workspace_close(&j);
    return status;
}
