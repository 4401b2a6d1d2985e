/* corpus.h — the tokens of a text, in three parts. */

#ifndef TALLY_DATA_TEXT_CORPUS_H
#define TALLY_DATA_TEXT_CORPUS_H

#include "tally/layout.h"

#include "data/io/shared_array.h"
#include "data/text/text.h"
#include "data/text/tokens.h"

/* All owned. */
typedef struct tally_corpus {
    tally_tokens tokens; /* what there is */
    tally_span part[3];  /* of the text, by tally_split */
    size_t used;         /* tokens in all parts */
    size_t bytes;        /* of the text in them */
    size_t broken;       /* of those: that are no UTF-8 */
    void *at;            /* used × width bytes, in `pages` if there are any */
    size_t width;
    tally_shared_array pages;
} tally_corpus;

/* c <- the files that the options name, by the vocabulary that the schema tells, or else
 * by the one of the options.  lends: other processes are to find the tokens.  c is zeroed
 * before, and closed also after a failure.  TALLY_FILE, TALLY_FORMAT, TALLY_OPTION or
 * TALLY_MEMORY. */
tally_status tally_corpus_read(tally_corpus *c, const tally_text *o, const char *schema,
                               bool lends);

uint32_t tally_corpus_token(const tally_corpus *c, size_t i);

/* Where other processes of the machine find it while it is open; NULL: nowhere. */
char *tally_corpus_lend(const tally_corpus *c);

/* c <- that of another process. */
tally_status tally_corpus_borrow(tally_corpus *c, const char *schema,
                                 const char *handle);

void tally_corpus_close(tally_corpus *c);

#endif
