/* corpus.h — a tokenized text and its three splits. */

#ifndef TALLY_DATA_TEXT_CORPUS_H
#define TALLY_DATA_TEXT_CORPUS_H

#include "tally/layout.h"

#include "data/io/stream.h"
#include "data/text/encode.h"
#include "data/text/text.h"
#include "data/text/tokens.h"

/* All owned. */
typedef struct tally_corpus {
    tally_tokens tokens; /* the vocabulary */
    tally_span part[3];  /* token ranges, by tally_split */
    size_t bytes;        /* length of the text */

    tally_strbuf ids; /* of all splits */
    size_t width;     /* of each, in bytes */
    uint32_t largest; /* token in the text */

    struct json_t *split_keys; /* see held_out.h */
} tally_corpus;

/* Reads and tokenizes the files in the options, with the vocabulary of the schema if
 * there is one.  Zero c first, and close it also after a failure.  Returns TALLY_FILE,
 * TALLY_FORMAT, TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_corpus_read(tally_corpus *c, const tally_text *o,
                               const char *schema);

/* Its vocabulary and the record of its split; NULL if out of memory. */
char *tally_corpus_print_schema(const tally_corpus *c);

void tally_corpus_close(tally_corpus *c);
#define TALLY_SCOPED_CORPUS __attribute__((cleanup(tally_corpus_close))) tally_corpus

/* ---- its steps, for a text that is read in parts ---- */

tally_encoding tally_corpus_encoding(const tally_text *o, tally_split split);
tally_status tally_corpus_open_file(tally_stream *s, const char *path,
                                    tally_encoding e);

/* Where the test split of a file of n bytes starts; n if it has none. */
size_t tally_text_test_start(const tally_text *o, size_t n);

/* t <- the vocabulary of the schema, of the options, or else of the three splits. */
tally_status tally_corpus_find_tokens(tally_tokens *t, const tally_text *o,
                                      const char *schema, const tally_passage part[3]);

/* Tokenizes with the encoder's vocabulary.  is_first: the text starts a split. */
tally_status tally_corpus_append(tally_corpus *c, tally_encoder *e, const char *name,
                                 tally_passage text, bool is_first);

#endif
