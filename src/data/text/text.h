/* text.h — the options of data `text`, for other modules that read them. */

#ifndef TALLY_DATA_TEXT_TEXT_H
#define TALLY_DATA_TEXT_TEXT_H

#include "tally/option.h"

#include "base/family.h"

#include <stddef.h>
#include <stdint.h>

/* Default sequence lengths of a text and of examples, where the model has none. */
enum { TALLY_TEXT_LENGTH = 64, TALLY_EXAMPLE_LENGTH = 1024 };

typedef struct tally_text {
    char *file, *test, *bpe, *pretrained, *encoding, *test_encoding;
    int tokens; /* a tally_token_kind */
    uint64_t vocabulary, length, stride;
    double validate;
} tally_text;

/* *length <- the sequence length of a data spec.  Returns TALLY_OPTION if it is not
 * text. */
tally_status tally_text_length(const char *data, size_t *length);

/* fit <- the data spec, with what a source of tokens lacks and the model knows: its
 * context `length` (0: none), and the tokenizer in its option `dir` if it declares
 * "provides tokenizer".  Returns TALLY_OPTION, or TALLY_MEMORY if the result is longer
 * than `most`. */
tally_status tally_text_fit(const char *data, const tally_family *models,
                            const char *model, size_t length, char *fit, size_t most);

/* fit <- the data spec, whose examples get the chat templates of an adapter's folder unless it
 * names another. */
tally_status tally_text_fit_adapter(const char *data, const char *folder, char *fit,
                                    size_t most);

#endif
