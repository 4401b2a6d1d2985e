/* tokens.h — the tokenizer of a language model: characters, bytes or BPE. */

#ifndef TALLY_DATA_TEXT_TOKENS_H
#define TALLY_DATA_TEXT_TOKENS_H

#include "base/strbuf.h"
#include "data/text/bpe.h"

#include <jansson.h>

/* The choices of the option `tokens`, in the order of tally_token_kind. */
#define TALLY_TOKENS "chars|bytes|bpe"

typedef enum tally_token_kind {
    TALLY_BY_CHARACTERS, /* as defined in data/text/characters.h */
    TALLY_BY_BYTES,
    TALLY_BY_BPE /* bpe */
} tally_token_kind;

#define TALLY_NO_TOKEN UINT32_MAX

/* The values are those of GGUF's tokenizer.ggml.token_type. */
typedef enum tally_token_type {
    TALLY_TOKEN_NORMAL = 1,
    TALLY_TOKEN_UNKNOWN,
    TALLY_TOKEN_CONTROL, /* an added token that is special */
    TALLY_TOKEN_USER,    /* any other added token */
    TALLY_TOKEN_UNUSED,
    TALLY_TOKEN_BYTE /* <0xNN> */
} tally_token_type;

enum { TALLY_STOPS_MOST = 16, TALLY_TOKENS_MOST = 1 << 22 };

/* A zeroed struct is empty. */
typedef struct tally_tokens {
    tally_token_kind kind;
    size_t count;
    tally_strbuf text; /* owned; the bytes of all tokens, concatenated */
    size_t *end;       /* owned; end offset of token i in text */
    uint32_t *number;  /* owned; for characters: 1 + the token of each code; 0: none */
    tally_bpe bpe;
    size_t capacity; /* of end */

    /* model_vocabulary: vocab_size of config.json, which may exceed count; or 0. */
    size_t model_vocabulary;
    uint32_t bos, eos, unknown; /* TALLY_NO_TOKEN: there is none */
    bool adds_bos, adds_eos;    /* around a text; tally_tokens_encode adds neither */
    /* adds_space: before a text: drop one leading space when decoding a whole text. */
    bool adds_space;
    uint32_t stop[TALLY_STOPS_MOST]; /* tokens that end generation, including eos */
    size_t stops;
    char *folder;          /* owned; the folder of tokenizer.json, or NULL */
    char chat_format[16];  /* the format that a run was trained with; "": the model's */
    bool chat_was_named;   /* by an option, so it applies to examples of every kind */
    json_t *chat_settings; /* owned, or NULL; see chat/templates.h */
    bool chat_is_guessed;  /* a format stands for the model's template: chat/guess.c */
    /* tokenizer: owned; NULL: no added tokens, GPT-2's pieces. */
    struct tally_tokenizer *tokenizer;
} tally_tokens;

/* A tokenizer without tokens. */
tally_tokens tally_tokens_empty(tally_token_kind kind);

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

/* The bytes that a token stands for; none if it is not below t->count. */
tally_passage tally_token_text(const tally_tokens *t, uint32_t token);

tally_token_type tally_token_type_of(const tally_tokens *t, uint32_t token);

/* The token of a word, such as <|im_end|>, or TALLY_NO_TOKEN. */
uint32_t tally_tokens_find(const tally_tokens *t, const char *word);

/* Whether generation ends at this token. */
bool tally_token_stops(const tally_tokens *t, uint32_t token);

/* The outputs of a model for these tokens. */
size_t tally_tokens_classes(const tally_tokens *t);

/* Returns TALLY_MISMATCH if the model has no output for a token of the text `name`. */
tally_status tally_tokens_check(const tally_tokens *t, uint32_t token,
                                const char *name);

/* Reads a Hugging Face folder, a tokenizer.json, or a folder with vocab.json and
 * merges.txt.  Close t also after a failure.  Returns TALLY_FILE, TALLY_FORMAT,
 * TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_tokens_read(tally_tokens *t, const char *path);

/* Reads a tokenizer for a model of one's own: the schema holds the tokenizer and not its path,
 * and the vocabulary size of a model in the folder does not count. */
tally_status tally_tokens_import(tally_tokens *t, const char *path);

/* tally_tokens_read with the settings of tally_tokenizer_settings_read_basic. */
tally_status tally_tokens_read_basic(tally_tokens *t, const char *path);

/* Appends a token of n bytes.  Returns TALLY_MEMORY. */
tally_status tally_tokens_add(tally_tokens *t, const char *bytes, size_t n);

/* Appends a token of byte-level BPE, spelled as in alphabet.h. */
tally_status tally_tokens_add_spelled(tally_tokens *t, tally_passage spelling);

/* The first byte that has no token; 256 if all have one. */
size_t tally_tokens_missing_byte(const tally_tokens *t);

/* {"tokens": "chars", "vocabulary": ["\n", " ", "!"]}.  The caller frees it; NULL if
 * out of memory. */
char *tally_tokens_print(const tally_tokens *t);

/* *hash <- that of all that decides the tokens of a text.  Returns TALLY_MEMORY. */
tally_status tally_tokens_hash(const tally_tokens *t, uint64_t *hash);

/* Parses text into t, which must be closed also after a failure.  Returns TALLY_FORMAT
 * or TALLY_MEMORY. */
tally_status tally_tokens_parse(tally_tokens *t, const char *text);

/* Parses text into t, where the folder of a pretrained model may have moved.  Also returns
 * TALLY_FILE, or TALLY_MISMATCH if the tokenizer there is another one. */
tally_status tally_tokens_parse_at(tally_tokens *t, const char *text,
                                   const char *folder);

/* The part of a schema that holds an own vocabulary; NULL if out of memory. */
json_t *tally_tokens_to_json(const tally_tokens *t);
tally_status tally_tokens_from_json(tally_tokens *t, const json_t *json);

void tally_tokens_close(tally_tokens *t);

#endif
