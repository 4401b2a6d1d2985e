/* tokens.h — the tokenizer of a language model: characters, bytes or BPE. */

#ifndef TALLY_DATA_TEXT_TOKENS_H
#define TALLY_DATA_TEXT_TOKENS_H

#include "data/text/bpe.h"

#include <jansson.h>

/* The choices of the option `tokens`, in the order of tally_token_kind. */
#define TALLY_TOKENS "chars|bytes|bpe"

typedef enum tally_token_kind {
    TALLY_BY_CHARACTERS, /* as defined in data/text/characters.h */
    TALLY_BY_BYTES,
    TALLY_BY_BPE /* bpe */
} tally_token_kind;

/* A zeroed struct is empty. */
typedef struct tally_tokens {
    tally_token_kind kind;
    size_t count;
    char *text;       /* owned; the bytes of all tokens, concatenated */
    size_t *end;      /* owned; end offset of token i in text */
    uint32_t *number; /* owned; for characters: 1 + the token of each code; 0: none */
    tally_bpe bpe;
    size_t capacity, text_capacity;
} tally_tokens;

typedef struct tally_passage {
    const char *at;
    size_t n;
} tally_passage;

/* Builds a vocabulary: the characters of all passages in Unicode order, the 256 bytes,
 * or BPE with up to `most` tokens trained on the first passage.  Returns
 * TALLY_MEMORY. */
tally_status tally_tokens_learn(tally_tokens *t, tally_token_kind kind, size_t most,
                                const tally_passage *passages, size_t count);

/* Receives tokens in chunks. */
typedef struct tally_token_sink {
    void (*take)(void *context, const uint32_t *token, size_t n);
    void *context;
} tally_token_sink;

/* Tokenizes a whole passage.  Returns TALLY_FORMAT, with `name` in the error message,
 * for a character that is not in the vocabulary; or TALLY_MEMORY. */
tally_status tally_tokens_encode(const tally_tokens *t, const char *name,
                                 tally_passage passage, tally_token_sink to);

/* The bytes that a token stands for. */
tally_passage tally_token_text(const tally_tokens *t, uint32_t token);

/* Appends a token of n bytes.  Returns TALLY_MEMORY. */
tally_status tally_tokens_add(tally_tokens *t, const char *bytes, size_t n);

/* {"tokens": "chars", "vocabulary": ["\n", " ", "!"]}.  The caller frees it; NULL if
 * out of memory. */
char *tally_tokens_print(const tally_tokens *t);

/* Parses text into t, which must be closed also after a failure.  Returns TALLY_FORMAT
 * or TALLY_MEMORY. */
tally_status tally_tokens_parse(tally_tokens *t, const char *text);

void tally_tokens_close(tally_tokens *t);

#endif
