/* text.h — the options of data `text`, for other modules that read them. */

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

/* *length <- the sequence length of a data spec.  Returns TALLY_OPTION if it is not
 * text. */
tally_status tally_text_length(const char *data, size_t *length);

/* fit <- the data spec, with `length` (0: none) filled in if it is a text without one.
 * Returns TALLY_OPTION, or TALLY_MEMORY if the result is longer than `most`. */
tally_status tally_text_fit(const char *data, size_t length, char *fit, size_t most);

#endif
