/* settings.h — what the other files of a model's folder say about its tokenizer.
 *
 * Settings are one JSON object: the keys of tokenizer_config.json that matter, with
 * "chat_template", and "model_type", "vocab_size", "bos_token_id" and "eos_token_id" (a
 * list) from config.json and generation_config.json. */

#ifndef TALLY_DATA_TEXT_TOKENIZER_SETTINGS_H
#define TALLY_DATA_TEXT_TOKENIZER_SETTINGS_H

#include "data/text/tokens.h"

/* *settings <- those of a folder, any of whose files may be missing; the caller releases
 * them, also after a failure.  Returns TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_tokenizer_settings_read(json_t **settings, const char *folder);

/* Reads the settings for runs with "basic_tokenizer".  Those were trained
 * without added_tokens.json, the defaults of a class, and the side of truncation, among
 * others. */
tally_status tally_tokenizer_settings_read_basic(json_t **settings, const char *folder);

/* A hash of the settings that change the tokens of plain text. */
uint32_t tally_tokenizer_settings_hash(const json_t *settings);

/* The smaller of `context` and a folder's model_max_length. */
size_t tally_tokenizer_max_length(const char *folder, size_t context);

/* Whether a key may name a special token, as "pad_token" does. */
bool tally_is_token_key(const char *key);

/* A token is a string, or an object with its flags. */
const char *tally_token_content(const json_t *token);

/* The prepend_scheme of the Metaspace step that transformers uses in place of the steps
 * in the tokenizer.json of a LlamaTokenizer; otherwise NULL. */
const char *tally_tokenizer_settings_metaspace(const json_t *settings);

/* Adds the special tokens to a BPE tokenizer and fills in bos, eos, stop
 * and the model's vocabulary size.  Keeps a reference to the settings, which may be NULL.
 * Returns TALLY_FORMAT, TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_tokenizer_settings_apply(tally_tokens *t, json_t *settings);

#endif
