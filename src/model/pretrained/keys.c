/* keys.c — reads typed values from an object of a config file, and names a bad one. */

#include "model/pretrained/keys.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

void tally_key_accept(const tally_keys *r, const char *key)
{
    if (r->read) json_object_set_new(r->read, key, json_true());
}

const json_t *tally_key_value(const tally_keys *r, const char *key)
{
    const json_t *value = json_object_get(r->object, key);

    tally_key_accept(r, key);
    return json_is_null(value) ? NULL : value;
}

void tally_key_refuse(tally_keys *r, tally_status status, const char *key,
                      const char *why)
{
    const json_t *value = json_object_get(r->object, key);
    char text[64] = "";

    if (r->status) return;
    if (json_is_number(value))
        snprintf(text, sizeof text, " is %.10g", json_number_value(value));
    else if (json_is_string(value))
        snprintf(text, sizeof text, " is \"%.48s\"", json_string_value(value));
    else if (json_is_boolean(value))
        snprintf(text, sizeof text, " is %s", json_is_true(value) ? "true" : "false");
    else
        snprintf(text, sizeof text, " is %s",
                 tally_key_value(r, key) ? "set" : "missing");
    r->status = tally_fail(status, __FILE__, __LINE__, __func__, "%s: %.64s%s; %s",
                           r->path, key, text, why);
}

bool tally_word_is_among(const char *word, const char *const *words)
{
    while (word && *words && strcmp(word, *words) != 0)
        words++;
    return word && *words;
}

bool tally_json_is_integer_in(const json_t *value, double least, double most)
{
    const double x = json_number_value(value);

    return json_is_number(value) && x >= least && x <= most && x == floor(x);
}

size_t tally_key_integer(tally_keys *r, const char *key, size_t absent, size_t least,
                         size_t most)
{
    const json_t *value = tally_key_value(r, key);
    char why[80];

    if (!value) return absent;
    if (tally_json_is_integer_in(value, (double)least, (double)most))
        return (size_t)json_number_value(value);
    snprintf(why, sizeof why, "expected an integer from %zu to %zu", least, most);
    tally_key_refuse(r, TALLY_FORMAT, key, why);
    return absent;
}

size_t tally_key_size(tally_keys *r, const char *key, size_t absent)
{
    return tally_key_integer(r, key, absent, 1, TALLY_KEY_SIZE_MOST);
}

double tally_key_positive(tally_keys *r, const char *key, double absent)
{
    const json_t *value = tally_key_value(r, key);
    const double x = value ? json_number_value(value) : absent;

    if (x > 0) return x;
    tally_key_refuse(r, TALLY_FORMAT, key, "expected a positive number");
    return 1;
}

double tally_key_rate(tally_keys *r, const char *key, double absent)
{
    const json_t *value = tally_key_value(r, key);
    const double rate = value ? json_number_value(value) : absent;

    if ((!value || json_is_number(value)) && rate >= 0 && rate < 1) return rate;
    tally_key_refuse(r, TALLY_FORMAT, key, "expected a number in [0, 1)");
    return 0;
}

double tally_key_optional(tally_keys *r, const char *key, double absent)
{
    if (tally_key_value(r, key)) return tally_key_positive(r, key, 0);
    return json_object_get(r->object, key) ? 0 : absent;
}

bool tally_key_flag(tally_keys *r, const char *key, bool absent)
{
    const json_t *value = tally_key_value(r, key);

    if (value && !json_is_boolean(value))
        tally_key_refuse(r, TALLY_FORMAT, key, "expected true or false");
    return value ? json_is_true(value) : absent;
}

const char *tally_key_word(tally_keys *r, const char *key, const char *absent)
{
    const json_t *value = tally_key_value(r, key);

    if (json_is_string(value)) return json_string_value(value);
    if (value) tally_key_refuse(r, TALLY_FORMAT, key, "expected a string");
    return absent;
}

bool tally_key_is_set(const tally_keys *r, const char *key)
{
    const json_t *value = tally_key_value(r, key);

    return json_is_true(value) || json_number_value(value) != 0 ||
           json_string_length(value) || json_array_size(value) ||
           json_object_size(value);
}
