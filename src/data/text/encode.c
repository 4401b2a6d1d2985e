/* encode.c — tokenizes a passage of text.
 *
 *     added tokens -> normalizers -> added tokens -> pre-tokenizers -> BPE or WordPiece
 *
 * Each distinct piece is merged only once: its tokens are cached, and the cache is
 * cleared when it is full. */

#include "data/text/encode.h"

#include "data/text/alphabet.h"
#include "data/text/characters.h"
#include "data/text/tokenizer/tokenizer.h"

#include <stdio.h>

enum {
    CHUNK = 4096, /* tokens per call of the sink */
    CACHED_PIECES_MOST = 1 << 19,
    CACHED_BYTES_MOST = 128 /* of one piece */
};

static tally_status report_unknown_character(const tally_tokens *t, const char *name,
                                             const char *at, size_t n, uint32_t code)
{
    char shown[16];

    if (code < 0x20 || code >= TALLY_BROKEN)
        snprintf(shown, sizeof shown, "byte %02x", (unsigned)(unsigned char)*at);
    else
        snprintf(shown, sizeof shown, "\"%.*s\"", (int)n, at);
    return TALLY_FAIL(
        FORMAT,
        "%s: %s is not among the %zu characters of the vocabulary; a "
        "model trained with --data.tokenizer bytes or bpe accepts any text",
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

/* The tokenizer of learned merges without special tokens. */
static const tally_tokenizer gpt2 = {
    .steps = {.at = {{.kind = TALLY_STEP_GPT2}}, .count = 1, .byte_level = true}
};

static const tally_tokenizer *tokenizer_of(const tally_encoder *e)
{
    return e->tokens->tokenizer ? e->tokens->tokenizer : &gpt2;
}

/* Appends the token of a byte or character.  One without a token becomes the unknown
 * token, or is dropped if there is none. */
static void push_symbol(tally_encoder *e, uint32_t token, bool *was_unknown)
{
    const bool unknown = token == TALLY_NO_TOKEN;
    const bool fuses = unknown && *was_unknown && tokenizer_of(e)->fuse_unknown;

    if (unknown) token = e->tokens->unknown;
    if (token != TALLY_NO_TOKEN && !fuses) e->bpe.token[e->bpe.count++] = token;
    *was_unknown = unknown;
}

static bool has_bytes(const tally_bpe *b, tally_passage text)
{
    for (size_t i = 0; i < text.n; i++)
        if (b->byte[(unsigned char)text.at[i]] == TALLY_NO_TOKEN) return false;
    return true;
}

static void push_bytes(tally_encoder *e, tally_passage text, bool *was_unknown)
{
    for (size_t i = 0; i < text.n; i++)
        push_symbol(e, e->tokens->bpe.byte[(unsigned char)text.at[i]], was_unknown);
}

static void push_characters(tally_encoder *e, tally_passage piece, bool *was_unknown)
{
    const tally_tokenizer *k = tokenizer_of(e);
    const char *end = piece.at + piece.n;
    uint32_t code;

    for (tally_passage c = {piece.at, 0}; c.at < end; c.at += c.n) {
        c.n = tally_character_next(c.at, end, &code);
        const uint32_t token = tally_lexicon_find(&k->spellings, c);

        if (token == TALLY_ABSENT && k->byte_fallback && has_bytes(&e->tokens->bpe, c))
            push_bytes(e, c, was_unknown);
        else
            push_symbol(e, token, was_unknown);
    }
}

/* The token that spells the whole piece, or TALLY_ABSENT. */
static uint32_t find_whole(tally_encoder *e, tally_passage piece)
{
    const tally_tokenizer *k = tokenizer_of(e);

    if (k->steps.byte_level) piece = tally_alphabet_write(piece, &e->spelling);
    return tally_lexicon_find(&k->spellings, piece);
}

static tally_status split_word(tally_encoder *e, tally_passage word)
{
    const tally_tokenizer *k = tokenizer_of(e);

    TALLY_TRY(tally_bpe_begin(&e->bpe, word.n));
    if (!tally_word_piece_split(&k->word_piece, &k->spellings, word, &e->spelling,
                                &e->bpe)) {
        e->bpe.token[0] = e->tokens->unknown;
        e->bpe.count = 1;
    }
    return tally_strbuf_status(&e->spelling);
}

/* e->bpe <- the tokens of a piece. */
static tally_status merge(tally_encoder *e, tally_passage piece)
{
    const tally_tokenizer *k = tokenizer_of(e);
    const uint32_t whole = k->ignore_merges ? find_whole(e, piece) : TALLY_ABSENT;
    bool was_unknown = false;

    TALLY_TRY(tally_strbuf_status(&e->spelling));
    TALLY_TRY(tally_bpe_begin(&e->bpe, piece.n));
    if (whole != TALLY_ABSENT)
        push_symbol(e, whole, &was_unknown);
    else if (k->steps.byte_level)
        push_bytes(e, piece, &was_unknown);
    else
        push_characters(e, piece, &was_unknown);
    return tally_bpe_merge(&e->tokens->bpe, &e->bpe);
}

static tally_status remember(tally_encoder *e, tally_passage piece)
{
    const uint32_t count = (uint32_t)e->bpe.count;

    if (e->pieces.hashes.count == CACHED_PIECES_MOST) {
        tally_lexicon_close(&e->pieces);
        e->cached.n = 0;
    }
    const uint32_t offset = (uint32_t)(e->cached.n / sizeof count);

    tally_strbuf_add(&e->cached, &count, sizeof count);
    tally_strbuf_add(&e->cached, e->bpe.token, count * sizeof count);
    TALLY_TRY(tally_strbuf_status(&e->cached));
    return tally_lexicon_set(&e->pieces, piece, offset);
}

static tally_status encode_piece(void *context, tally_passage piece, bool is_first)
{
    tally_encoder *e = context;
    const uint32_t offset = tally_lexicon_find(&e->pieces, piece);

    (void)is_first;
    if (offset != TALLY_ABSENT) {
        const uint32_t *cached = (const uint32_t *)e->cached.at + offset;

        e->to.take(e->to.context, cached + 1, *cached);
        return TALLY_OK;
    }
    TALLY_TRY(tokenizer_of(e)->word_piece.max_characters ? split_word(e, piece)
                                                         : merge(e, piece));
    e->to.take(e->to.context, e->bpe.token, e->bpe.count);
    return piece.n <= CACHED_BYTES_MOST ? remember(e, piece) : TALLY_OK;
}

/* Emits the added tokens, and sends the text between them through the next steps. */
static tally_status encode_between(tally_encoder *e, tally_passage text, bool is_first,
                                   bool normalized, tally_piece_sink next)
{
    const tally_tokenizer *k = tokenizer_of(e);

    for (tally_passage before; text.n > 0; is_first = false) {
        const uint32_t token =
            tally_tokenizer_find(k, normalized, text, &before, &text);

        TALLY_TRY(
            tally_steps_run(&k->steps, !normalized, &e->steps, before, is_first, next));
        if (token != TALLY_ABSENT) e->to.take(e->to.context, &token, 1);
    }
    return TALLY_OK;
}

static tally_status encode_normalized(void *context, tally_passage text, bool is_first)
{
    return encode_between(context, text, is_first, true,
                          (tally_piece_sink){encode_piece, context});
}

/* ---- any tokenizer ---- */

tally_status tally_encoder_run(tally_encoder *e, const char *name,
                               tally_passage passage, bool is_first,
                               tally_token_sink to)
{
    const tally_tokens *t = e->tokens;

    if (passage.n == 0) return TALLY_OK; /* passage.at may be NULL then */
    if (t->kind == TALLY_BY_CHARACTERS) return encode_characters(t, name, passage, to);
    if (t->kind == TALLY_BY_BYTES) {
        encode_bytes(t, passage, to);
        return TALLY_OK;
    }
    e->to = to;
    return encode_between(e, passage, is_first, false,
                          (tally_piece_sink){encode_normalized, e});
}

void tally_encoder_close(tally_encoder *e)
{
    tally_steps_workspace_close(&e->steps);
    tally_bpe_workspace_close(&e->bpe);
    tally_lexicon_close(&e->pieces);
    tally_strbuf_close(&e->cached);
    tally_strbuf_close(&e->spelling);
}

tally_status tally_tokens_encode(const tally_tokens *t, const char *name,
                                 tally_passage passage, tally_token_sink to)
{
    tally_encoder e = {.tokens = t};
    tally_status status = tally_encoder_run(&e, name, passage, true, to);

    tally_encoder_close(&e);
    return status;
}

static void append(void *context, const uint32_t *token, size_t n)
{
    tally_strbuf_add(context, token, n * sizeof *token);
}

tally_token_sink tally_sink_into(tally_strbuf *b)
{
    return (tally_token_sink){append, b};
}
