/* json.c — parses JSON as Python writes it. */

#include "data/json.h"

#include "base/allocation.h"
#include "base/file.h"
#include "base/strbuf.h"
#include "data/io/decoder.h"

#include <ctype.h>

enum { SAFE_DIGITS = 18 };

/* The length of the string, the number, the word or the other character at text[0..n). */
static size_t token_length(const char *text, size_t n)
{
    size_t i = 1;

    if (*text == '"') {
        while (i < n && text[i] != '"')
            i += text[i] == '\\' ? 2 : 1;
        return i < n ? i + 1 : n;
    }
    while (strchr("-NI0123456789", *text) && i < n &&
           (isalnum((unsigned char)text[i]) || (text[i] && strchr(".+-", text[i]))))
        i++;
    return i;
}

static bool is_long_integer(const char *text, size_t n)
{
    n -= *text == '-';
    text += *text == '-';
    for (size_t i = 0; i < n; i++)
        if (!isdigit((unsigned char)text[i])) return false;
    return n > SAFE_DIGITS + 1 ||
           (n > SAFE_DIGITS && memcmp(text, "9223372036854775807", n) > 0);
}

static bool is_word(const char *text, size_t n, const char *word)
{
    return n == strlen(word) && memcmp(text, word, n) == 0;
}

json_t *tally_json_parse(const char *text, size_t n, json_error_t *error)
{
    json_t *json = json_loadb(text, n, JSON_ALLOW_NUL, error);
    TALLY_SCOPED_STRBUF copy = {0};

    if (json || !n) return json;
    for (size_t i = 0, length; i < n; i += length) {
        length = token_length(text + i, n - i);
        if (is_word(text + i, length, "NaN") || is_word(text + i, length, "Infinity") ||
            is_word(text + i, length, "-Infinity"))
            tally_strbuf_add_text(&copy, "null");
        else
            tally_strbuf_add(&copy, text + i, length);
        if (is_long_integer(text + i, length)) tally_strbuf_add_text(&copy, ".0");
    }
    return copy.failed ? NULL : json_loadb(copy.at, copy.n, JSON_ALLOW_NUL, error);
}

tally_status tally_json_decode(const char *path, const char *bytes, size_t n,
                               size_t flags, json_t **json)
{
    TALLY_SCOPED char *text = NULL;
    json_error_t error;

    TALLY_TRY(tally_text_decode(path, bytes, n, &text, &n));
    *json = json_loadb(text, n, flags, &error);
    return *json ? TALLY_OK
                 : TALLY_FAIL(FORMAT, "%s:%d: invalid JSON: %s", path, error.line,
                              error.text);
}

tally_status tally_json_read(const char *path, size_t flags, json_t **json)
{
    TALLY_SCOPED char *bytes = NULL;
    size_t n;

    *json = NULL;
    TALLY_TRY(tally_file_read(path, 128 << 20, &bytes, &n));
    return tally_json_decode(path, bytes, n, flags, json);
}
