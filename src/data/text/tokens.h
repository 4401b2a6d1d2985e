/* tokens.h — a text as numbers, and back: the vocabulary of a model of texts. */

#ifndef TALLY_DATA_TEXT_TOKENS_H
#define TALLY_DATA_TEXT_TOKENS_H

#include "data/text/bpe.h"

#include <jansson.h>

/* The words of the option `tokens`, in the order of tally_token_kind. */
#define TALLY_TOKENS "chars|bytes|bpe"

typedef enum tally_token_kind {
    TALLY_BY_CHARACTERS, /* data/text/characters.h says what one is */
    TALLY_BY_BYTES,
    TALLY_BY_PAIRS /* bpe */
} tally_token_kind;

/* Zeroed, it is empty. */
typedef struct tally_tokens {
    tally_token_kind kind;
    size_t count;
    char *text;       /* owned; the bytes of all tokens, one after another */
    size_t *end;      /* owned; where those of token i end */
    uint32_t *number; /* owned; by characters: 1 + the token of each code; 0: none */
    tally_bpe bpe;
    size_t capacity, text_capacity;
} tally_tokens;

typedef struct tally_passage {
    const char *at;
    size_t n;
} tally_passage;

/* t <- the characters of all passages in the order of Unicode, the 256 bytes, or those and
 * what stands together in the first passage, `most` tokens together.  TALLY_MEMORY. */
tally_status tally_tokens_learn(tally_tokens *t, tally_token_kind kind, size_t most,
                                const tally_passage *passages, size_t count);

/* Who gets tokens, some at a time. */
typedef struct tally_token_sink {
    void (*take)(void *context, const uint32_t *token, size_t n);
    void *context;
} tally_token_sink;

/* A passage as tokens, from its first byte to its last.  name: begins the sentence of
 * TALLY_FORMAT, for a character that t does not have; also TALLY_MEMORY. */
tally_status tally_tokens_encode(const tally_tokens *t, const char *name,
                                 tally_passage passage, tally_token_sink to);

/* The bytes that a token stands for. */
tally_passage tally_token_text(const tally_tokens *t, uint32_t token);

/* One more token, of n bytes.  TALLY_MEMORY. */
tally_status tally_tokens_add(tally_tokens *t, const char *bytes, size_t n);

/* {"tokens": "chars", "vocabulary": ["\n", " ", "!"]}: owned by the caller; NULL without
 * memory. */
char *tally_tokens_print(const tally_tokens *t);

/* t <- what such a text says; it must be closed also after a failure.  TALLY_FORMAT or
 * TALLY_MEMORY. */
tally_status tally_tokens_parse(tally_tokens *t, const char *text);

void tally_tokens_close(tally_tokens *t);

#endif
