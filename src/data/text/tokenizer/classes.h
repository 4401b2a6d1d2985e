/* classes.h — what the tokenizer classes of transformers 5 make of a folder's files. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_CLASSES_H
#define TALLY_DATA_TEXT_TOKENIZER_CLASSES_H

#include "data/text/tokens.h"

/* Refuses a class or a setting that Tally does not compute.  Returns TALLY_UNSUPPORTED. */
tally_status tally_tokenizer_class_check(const json_t *settings, const char *folder,
                                         bool has_definition);

/* Gives absent settings the defaults of their class. */
void tally_tokenizer_class_add_defaults(json_t *settings);

/* Applies the settings that override parts of a tokenizer.json.  Returns TALLY_UNSUPPORTED. */
tally_status tally_tokenizer_class_configure(json_t *file, const json_t *settings,
                                             const char *name);

/* Whether the model is given token_type_ids. */
bool tally_tokenizer_class_has_segments(const json_t *settings);

/* The class with which AutoTokenizer gives t's tokens, also in a folder without config.json. */
const char *tally_tokenizer_class_for_export(const tally_tokens *t);

#endif
