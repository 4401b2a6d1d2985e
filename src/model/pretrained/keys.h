/* keys.h — reads typed values from an object of a config file, and names a bad one. */

#ifndef TALLY_MODEL_PRETRAINED_KEYS_H
#define TALLY_MODEL_PRETRAINED_KEYS_H

#include "tally/status.h"

#include <jansson.h>

enum { TALLY_KEY_SIZE_MOST = 1 << 24 };

/* An object of the file, and the first error in reading it. */
typedef struct tally_keys {
    const char *path;
    const json_t *object;
    tally_status status;
    json_t *read; /* an object that gets each key that is asked for; may be NULL */
} tally_keys;

/* NULL when the key is absent or null. */
const json_t *tally_key_value(const tally_keys *r, const char *key);

/* Counts a key as read. */
void tally_key_accept(const tally_keys *r, const char *key);

/* Whether a key has a value other than false, 0, [] or {}. */
bool tally_key_is_set(const tally_keys *r, const char *key);

/* Records "PATH: KEY is VALUE; WHY", unless there is an error already. */
void tally_key_refuse(tally_keys *r, tally_status status, const char *key,
                      const char *why);

/* Each returns `absent` for a key that is absent or null, and refuses a value of another
 * type or range.  A positive number with absent = 0 is required. */
size_t tally_key_integer(tally_keys *r, const char *key, size_t absent, size_t least,
                         size_t most);
size_t tally_key_size(tally_keys *r, const char *key, size_t absent);
double tally_key_positive(tally_keys *r, const char *key, double absent);
double tally_key_rate(tally_keys *r, const char *key, double absent); /* in [0, 1) */
/* Reads a positive number, but returns 0 for a key that is null, and for an absent one with
 * absent = 0. */
double tally_key_optional(tally_keys *r, const char *key, double absent);
bool tally_key_flag(tally_keys *r, const char *key, bool absent);
const char *tally_key_word(tally_keys *r, const char *key, const char *absent);

/* words: NULL ends them. */
bool tally_word_is_among(const char *word, const char *const *words);
bool tally_json_is_integer_in(const json_t *value, double least, double most);

#endif
