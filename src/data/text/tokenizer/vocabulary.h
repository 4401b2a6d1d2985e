/* vocabulary.h — a BPE tokenizer in the terms of GGUF. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_VOCABULARY_H
#define TALLY_DATA_TEXT_TOKENIZER_VOCABULARY_H

#include "base/allocation.h"
#include "data/text/tokens.h"

/* All owned.  Types and special tokens are those of the tally_tokens. */
typedef struct tally_vocabulary {
    const char *model; /* static; "gpt2", with merges, or "llama", with scores */
    const char *pre;   /* static; llama.cpp's name of the pre-tokenizer */
    size_t count;      /* tally_tokens_classes: unused IDs are filled in */
    char **token;      /* as tokenizer.json spells them */
    float *score;      /* of each token; NULL with merges */
    char **merge;      /* "left right" */
    size_t merges;
    tally_arena memory;
} tally_vocabulary;

/* Close v also after a failure.  Returns TALLY_UNSUPPORTED if llama.cpp would tokenize
 * differently, or TALLY_MEMORY. */
tally_status tally_vocabulary_open(tally_vocabulary *v, const tally_tokens *t);
void tally_vocabulary_close(tally_vocabulary *v);

/* The type that a token has in the file. */
tally_token_type tally_vocabulary_type(const tally_vocabulary *v, const tally_tokens *t,
                                       uint32_t id);

#endif
