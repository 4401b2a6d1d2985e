/* text_schema.h — which columns of a table are texts, and what its label means. */

#ifndef TALLY_DATA_LABELED_TEXT_SCHEMA_H
#define TALLY_DATA_LABELED_TEXT_SCHEMA_H

#include "data/schema.h"

#include <jansson.h>

/* A zeroed struct knows nothing yet. */
typedef struct tally_text_schema {
    size_t texts; /* 1, or 2 for a pair; 0: the columns are still to be chosen */
    /* The columns of the texts and, last, of the label. */
    char name[3][TALLY_WORD_MOST]; /* "": the file has no header */
    size_t at[3];
    size_t columns;           /* of the training file */
    char separator;           /* of that file; 0: it was no delimited text */
    tally_column target;      /* owned; TALLY_IGNORED: it is still to be learned */
    bool has_basic_tokenizer; /* tally_tokens_read_basic reads it */
    bool has_aliases;         /* a class also answers to its index */
    size_t length;            /* tokens at which a text is truncated */
    char tokenizer[24];       /* its hash; "": any */
} tally_text_schema;

enum { TALLY_LABEL_COLUMN = 2, TALLY_MIN_TEXT_LENGTH = 8 };

/* text may be NULL or empty.  Close s also after a failure.  Returns TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_text_schema_parse(tally_text_schema *s, const char *text);

/* The caller frees it; NULL if out of memory. */
char *tally_text_schema_print(const tally_text_schema *s);

void tally_text_schema_close(tally_text_schema *s);

#endif
