/* templates.h — the chat templates of a model, and the values that they are given.
 *
 * A run records these keys in tally_tokens.chat_settings:
 *
 *     template, source   the text of a template that is not the model's, and where it was
 *     arguments          variables of the template
 *     adopted            the templates and special tokens of an adapter's folder
 *     decodes_calls      true: arguments of tool calls that are JSON in a string may be decoded
 *     end_of_turn        {"id", "text", "is_new"}, for run/health/end_of_turn.c */

#ifndef TALLY_DATA_TEXT_CHAT_TEMPLATES_H
#define TALLY_DATA_TEXT_CHAT_TEMPLATES_H

#include "data/text/tokens.h"

/* Both return a new object, or NULL without memory: the templates by name, such as "default"
 * and "tool_use", and the variables that hold special tokens, such as "bos_token". */
json_t *tally_chat_templates_of(const tally_tokens *t);
json_t *tally_chat_special_tokens(const tally_tokens *t);

/* Sets a key of t->chat_settings, and takes the reference to the value. */
tally_status tally_chat_record(tally_tokens *t, const char *key, json_t *value);

/* The templates of a folder replace those of t, if it has any. */
tally_status tally_chat_adopt(tally_tokens *t, const char *folder);

/* *arguments <- "enable_thinking=false+effort=low", or a JSON object, as a new object.  NULL
 * gives an empty one.  Returns TALLY_OPTION. */
tally_status tally_chat_parse_arguments(json_t **arguments, const char *text);

/* Records arguments, over those of the same names. */
tally_status tally_chat_add_arguments(tally_tokens *t, json_t *arguments);

#endif
