/* generate.h — a model of texts that goes on with one, token by token. */

#ifndef TALLY_TOOLS_INFERENCE_GENERATE_H
#define TALLY_TOOLS_INFERENCE_GENERATE_H

#include "tally/run.h"

#include "data/text/tokens.h"
#include "model/kv_cache.h"

/* How the next token is drawn from what the model says of each. */
typedef struct tally_drawing {
    double temperature; /* p^(1 / temperature); 0: the likeliest */
    uint64_t top_k;     /* from so many of the likeliest; 0: from all */
    uint64_t seed;
} tally_drawing;

/* All owned. */
typedef struct tally_author {
    tally_run run; /* its options alone */
    tally_tokens tokens;
    tally_source source; /* of one row: the page */
    tally_objective model;
    tally_token_reader *reader; /* reads token by token; NULL: the model reads pages */
    size_t known;               /* tokens of the page that reader has read */
    tally_real *w;
    tally_real *z;        /* what comes next; without a reader, after each place */
    tally_real *room;     /* for a value of each token */
    uint32_t *page;       /* the latest tokens */
    size_t count, length; /* of the page; the most that the model reads */
    uint64_t written;
} tally_author;

/* a <- the model of a run folder or checkpoint, which needs nothing else.  Warnings go to
 * why[0..most), "": none.  a is zeroed before, and closed also after a failure; before
 * ranks start, tally_answers_prepare must have been called.  TALLY_OPTION where the run had
 * no text, TALLY_UNSUPPORTED where its model sees what it is to tell.  Local. */
tally_status tally_author_open(tally_author *a, const char *run, char *why,
                               size_t most);

/* The text goes on behind this.  TALLY_FORMAT for a character that training did not
 * have. */
tally_status tally_author_read(tally_author *a, tally_passage text);

/* *token <- what comes next.  TALLY_DIVERGED where the weights are not finite. */
tally_status tally_author_write(tally_author *a, const tally_drawing *d,
                                uint32_t *token);

void tally_author_close(tally_author *a);

#endif
