/* objects.c — reads the JSON objects of a file one by one.
 *
 * The end of an object is found by counting braces, so an object may span lines, as in an
 * indented array.  Only one is in memory at a time.  jansson parses it. */

#include "data/rows/objects.h"

#include "data/json.h"
#include "data/tabular/csv/records.h"

#include <string.h>

/* *c <- byte r->at + offset of the file, or -1 at its end. */
static tally_status peek(tally_objects *r, size_t offset, int *c)
{
    tally_stream *s = r->stream;

    while (r->at + offset >= s->used && !s->ended) {
        TALLY_TRY(tally_stream_move(s, r->at));
        r->bytes += r->at;
        r->at = 0;
    }
    *c = r->at + offset < s->used ? (unsigned char)s->at[r->at + offset] : -1;
    return TALLY_OK;
}

/* Moves to the next byte that separates no objects.  Files that were concatenated may have
 * a byte-order mark on any line. */
static tally_status skip_separators(tally_objects *r, int *c)
{
    for (int third = -1;; r->at++) {
        TALLY_TRY(peek(r, 2, &third));
        TALLY_TRY(peek(r, 0, c));
        if (third >= 0 && tally_mark_length(r->stream->at + r->at, 3))
            r->at += 2;
        else if (*c == '\n')
            r->newlines++;
        else if (*c == '[' && !r->started && !r->in_array)
            r->in_array = true;
        else if (*c == ']' && r->in_array)
            r->in_array = false;
        else if (*c != ' ' && *c != '\t' && *c != '\r' && !(*c == ',' && r->in_array))
            return TALLY_OK;
    }
}

/* *n <- the length of the object at r->at.  A broken one ends with the line of an open
 * string, before a line that starts another object of JSON Lines, or with the file. */
static tally_status measure(tally_objects *r, size_t *n)
{
    const tally_stream *s = r->stream;
    bool in_string = false, escaped = false;
    size_t depth = 0;

    for (*n = 0; *n < TALLY_RECORD_BYTES_MOST; ++*n) {
        int c = 0;

        if (r->at + *n < s->used)
            c = (unsigned char)s->at[r->at + *n];
        else
            TALLY_TRY(peek(r, *n, &c));
        if (r->at + *n == s->used || (in_string && c == '\n')) return TALLY_OK;
        if (in_string) {
            in_string = escaped || c != '"';
            escaped = !escaped && c == '\\';
            continue;
        }
        if (c == '{' && depth == 1 && s->at[r->at + *n - 1] == '\n') return TALLY_OK;
        in_string = c == '"';
        depth += c == '{' || c == '[';
        if ((c == '}' || c == ']') && --depth == 0) {
            ++*n;
            return TALLY_OK;
        }
    }
    return TALLY_FAIL(FORMAT,
                      "%s:%zu: an example has over %d MiB, or lacks a closing brace",
                      s->name, r->line, TALLY_RECORD_BYTES_MOST >> 20);
}

/* Whether the text of an object has a key that is not among r->spellings, to which it adds them, or more
 * keys than any before. */
static bool has_new_key(tally_objects *r, const char *at, const char *end)
{
    const size_t known = json_object_size(r->spellings);
    tally_passage string = {at, 0};
    size_t count = 0;

    for (int depth = 0; at < end; at++) {
        if (*at == '"') {
            for (string.at = ++at; at < end && *at != '"';)
                at += 1 + (*at == '\\');
            string.n = (size_t)(at - string.at);
        } else if (*at != ':') {
            depth += (*at == '{') - (*at == '}');
        } else if (depth == 1) {
            count++;
            if (!json_object_getn(r->spellings, string.at, string.n))
                json_object_setn_new_nocheck(r->spellings, string.at, string.n,
                                             json_true());
        }
    }
    return json_object_size(r->spellings) > known || count > r->max_keys;
}

/* *is_bad_line <- whether a failure concerns only this line. */
static tally_status parse_next(tally_objects *r, json_t **record, bool *is_bad_line)
{
    const tally_stream *s = r->stream;
    json_error_t error;
    size_t n;
    int c = -1;

    *record = NULL;
    if (s->binary)
        return TALLY_FAIL(FORMAT, "%s is an archive or an array, expected JSON Lines",
                          s->name);
    if (r->line == 0) r->at = s->skip;
    TALLY_TRY(skip_separators(r, &c));
    r->started = true;
    r->line = r->newlines + 1;
    if (c < 0 && !r->in_array) return TALLY_OK;
    if (c < 0)
        return TALLY_FAIL(FORMAT, "%s:%zu: the file ends inside its array", s->name,
                          r->line);
    *is_bad_line = c != '{';
    if (c != '{')
        return TALLY_FAIL(FORMAT,
                          "%s:%zu: expected a JSON object, such as {\"text\": \"...\"}",
                          s->name, r->line);
    TALLY_TRY(measure(r, &n));
    const char *text = s->at + r->at;

    const bool is_skipped = r->spellings && !has_new_key(r, text, text + n);

    *record = is_skipped ? json_null() : tally_json_parse(text, n, &error);
    const bool has_failed = !is_skipped && !*record;

    if (has_failed) json_object_clear(r->spellings);
    r->text = (tally_passage){text, n};
    *is_bad_line = has_failed;
    if (has_failed)
        return TALLY_FAIL(
            FORMAT, "%s:%zu: invalid JSON: %s", s->name,
            r->line + (r->in_array && error.line > 0 ? (size_t)error.line - 1 : 0),
            error.text);
    for (const char *p = text; (p = memchr(p, '\n', n - (size_t)(p - text))); p++)
        r->newlines++;
    r->at += n;
    return TALLY_OK;
}

tally_status tally_objects_next(tally_objects *r, json_t **record)
{
    for (;;) {
        bool is_bad_line = false;
        const tally_status status = parse_next(r, record, &is_bad_line);

        if (!is_bad_line || r->in_array) return status;
        TALLY_TRY(tally_unusable_add(r->unusable, r->stream->name, r->line));
        for (int c = 0; c >= 0 && c != '\n';) {
            r->at++;
            TALLY_TRY(peek(r, 0, &c));
        }
    }
}

void tally_keys_keep_widest(json_t *widest, json_t *object)
{
    if (json_object_size(object) <= json_object_size(widest)) return;
    json_object_clear(widest);
    for (void *k = json_object_iter(object); k; k = json_object_iter_next(object, k))
        json_object_set_new(widest, json_object_iter_key(k), json_true());
}

tally_status tally_objects_list_keys(tally_stream *s, json_t *keys, json_t *widest)
{
    json_auto_t *spellings = json_object();
    tally_unusable_rows unusable = {.is_continued = true};
    tally_objects o = {s, &unusable, .spellings = spellings};

    while (json_object_size(keys) <= TALLY_CELLS_MOST) {
        json_auto_t *record = NULL;

        o.max_keys = json_object_size(widest);
        TALLY_TRY(tally_objects_next(&o, &record));
        if (!record) break;
        tally_keys_keep_widest(widest, record);
        for (void *k = json_object_iter(record); k;
             k = json_object_iter_next(record, k))
            json_object_set_new(keys, json_object_iter_key(k), json_true());
    }
    return TALLY_OK;
}
