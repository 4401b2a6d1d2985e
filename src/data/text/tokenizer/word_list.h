/* word_list.h — BERT's vocab.txt, as the tokenizer.json that transformers makes of it. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_WORD_LIST_H
#define TALLY_DATA_TEXT_TOKENIZER_WORD_LIST_H

#include "base/strbuf.h"

#include <jansson.h>

/* *file <- a new object.  settings: see settings.h.  Returns TALLY_FORMAT, with `name` in the
 * error message. */
tally_status tally_word_list_read(json_t **file, tally_passage text,
                                  const json_t *settings, const char *name);

#endif
