/* keys.h — the keys of a record, and those that would change the meaning of an example. */

#ifndef TALLY_DATA_JSONL_KEYS_H
#define TALLY_DATA_JSONL_KEYS_H

#include "base/strbuf.h"

#include <jansson.h>

enum { TALLY_KEY_LIST_MAX = 256 };

/* NULL also for null, which tables have for what a row lacks. */
json_t *tally_key_get(const json_t *object, const char *key);

/* NULL also for an empty string, list or object. */
json_t *tally_key_get_filled(const json_t *object, const char *key);

/* A missing key gives {NULL, 0} unless it is required.  Returns TALLY_FORMAT. */
tally_status tally_key_get_text(const json_t *object, const char *key, bool required,
                                tally_passage *text);

/* text <- the names of the keys, for a message. */
const char *tally_keys_list(json_t *object, char text[TALLY_KEY_LIST_MAX]);

/* Returns TALLY_UNSUPPORTED, with the advice `what`, if the key is filled. */
tally_status tally_refuse_key(const json_t *record, const char *key, const char *what);

/* Returns TALLY_UNSUPPORTED for every key that Tally cannot honor in a text, or in an example
 * with an answer. */
tally_status tally_keys_check(const json_t *record, bool has_answer);

#endif
