/* text.h — the options of data `text`, for what else reads them. */

#ifndef TALLY_DATA_TEXT_TEXT_H
#define TALLY_DATA_TEXT_TEXT_H

#include "tally/status.h"

#include <stddef.h>
#include <stdint.h>

typedef struct tally_text {
    char *file, *test, *bpe, *encoding;
    int tokens; /* a tally_token_kind */
    uint64_t vocabulary, length, stride;
    double validate;
} tally_text;

/* *length <- tokens of a row of such data.  TALLY_OPTION where it is no text. */
tally_status tally_text_length(const char *data, size_t *length);

/* fit <- the spec of some data; where that is a text whose rows have no length, they get
 * this one.  0: none.  TALLY_OPTION, or TALLY_MEMORY where it is longer than `most`. */
tally_status tally_text_fit(const char *data, size_t length, char *fit, size_t most);

#endif
