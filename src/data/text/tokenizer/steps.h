/* steps.h — the normalizers and pre-tokenizers of tokenizer.json. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_STEPS_H
#define TALLY_DATA_TEXT_TOKENIZER_STEPS_H

#include "data/text/tokenizer/bert.h"
#include "data/text/tokenizer/pattern.h"

#include <jansson.h>

#define TALLY_METASPACE "\xe2\x96\x81" /* U+2581, SentencePiece's space */

enum { TALLY_STEPS_MOST = 16 };

typedef enum tally_step_kind {
    TALLY_STEP_UNICODE,      /* the normalization form `from` */
    TALLY_STEP_PREPEND,      /* `to` before each piece */
    TALLY_STEP_PREFIX,       /* the same, unless the piece starts with it */
    TALLY_STEP_PREFIX_FIRST, /* the same, only at the start of the text */
    TALLY_STEP_REPLACE,      /* `to` for each `from` */
    TALLY_STEP_SPLIT,        /* at the matches of the pattern `from` */
    TALLY_STEP_BERT,         /* one of its rewrites */
    TALLY_STEP_BERT_WORDS,   /* at white space and around punctuation */
    TALLY_STEP_GPT2,         /* as tally_piece_next */
    TALLY_STEP_WORDS         /* before each run of TALLY_METASPACE */
} tally_step_kind;

/* What a split does with a match. */
typedef enum tally_split_behavior {
    TALLY_ISOLATED,
    TALLY_REMOVED,
    TALLY_MERGED_WITH_PREVIOUS,
    TALLY_MERGED_WITH_NEXT,
    TALLY_CONTIGUOUS
} tally_split_behavior;

typedef struct tally_text_step {
    tally_step_kind kind;
    char *from, *to;        /* owned */
    tally_pattern *pattern; /* owned */
    tally_split_behavior behavior;
    bool invert;
    tally_bert_rewrite rewrite;
} tally_text_step;

/* A zeroed struct leaves a text as one piece. */
typedef struct tally_text_steps {
    tally_text_step at[TALLY_STEPS_MOST];
    size_t count;
    size_t normalizers; /* the first so many steps */
    bool byte_level;    /* tokens spell bytes, as in alphabet.h */
} tally_text_steps;

/* ---- read_steps.c.  All return TALLY_FORMAT, TALLY_UNSUPPORTED or TALLY_MEMORY ---- */

/* Reads the keys "normalizer" and "pre_tokenizer".  name: the file, for messages. */
tally_status tally_steps_read(tally_text_steps *s, const json_t *file,
                              const char *name);

/* Appends a step that is not a split. */
tally_status tally_steps_add(tally_text_steps *s, tally_step_kind kind,
                             const char *from, const char *to);

/* Appends Metaspace; scheme: "always", "first" or "never". */
tally_status tally_steps_add_metaspace(tally_text_steps *s, const char *scheme);

void tally_steps_close(tally_text_steps *s);

/* ---- steps.c ---- */

/* Scratch space; zero-initialize it and reuse it. */
typedef struct tally_steps_workspace {
    tally_strbuf text[TALLY_STEPS_MOST], wide[2];
    tally_pattern_workspace *search; /* owned */
} tally_steps_workspace;

/* Receives pieces, which are never empty.  is_first: the piece starts the text. */
typedef struct tally_piece_sink {
    tally_status (*take)(void *context, tally_passage piece, bool is_first);
    void *context;
} tally_piece_sink;

/* Applies the normalizers, or else the pre-tokenizers.  Bytes that are not UTF-8 pass
 * unchanged.  Returns TALLY_FORMAT if a pattern backtracks too much, TALLY_MEMORY, or
 * the sink's error. */
tally_status tally_steps_run(const tally_text_steps *s, bool normalizers,
                             tally_steps_workspace *w, tally_passage text,
                             bool is_first, tally_piece_sink to);

void tally_steps_workspace_close(tally_steps_workspace *w);

#endif
