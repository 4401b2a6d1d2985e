/* json.h — parses JSON as Python writes it, and reads optional values of an object. */

#ifndef TALLY_DATA_JSON_H
#define TALLY_DATA_JSON_H

#include "tally/status.h"

#include <jansson.h>
#include <string.h>

/* json_loadb for a text that may have NUL in its strings, integers beyond 64 bits, which
 * become reals, and NaN and Infinity, which become null. */
json_t *tally_json_parse(const char *text, size_t n, json_error_t *error);

/* Reads a text file of at most 128 MiB, with the flags of json_loadb.  Returns TALLY_FILE, or TALLY_FORMAT with the line. */
tally_status tally_json_read(const char *path, size_t flags, json_t **json);

/* The same for the bytes of such a file. */
tally_status tally_json_decode(const char *path, const char *bytes, size_t n,
                               size_t flags, json_t **json);

/* "" if the key is absent or is no string. */
static inline const char *tally_json_text_at(const json_t *json, const char *key)
{
    const char *text = json_string_value(json_object_get(json, key));

    return text ? text : "";
}

/* Whether its "type" is that one, as in tokenizer.json. */
static inline bool tally_json_has_type(const json_t *json, const char *type)
{
    return strcmp(tally_json_text_at(json, "type"), type) == 0;
}

/* `otherwise` if the key is absent or is no number. */
static inline double tally_json_number_at(const json_t *json, const char *key,
                                          double otherwise)
{
    const json_t *value = json_object_get(json, key);

    return json_is_number(value) ? json_number_value(value) : otherwise;
}

#endif
