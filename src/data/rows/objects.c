/* objects.c — reads the JSON objects of a file one by one.
 *
 * The end of an object is found by counting braces, so an object may span lines, as in an
 * indented array.  Only one is in memory at a time. */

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
    static const bool is_syntax[256] = {[0] = 1,   ['\n'] = 1, ['"'] = 1, ['\\'] = 1,
                                        ['['] = 1, [']'] = 1,  ['{'] = 1, ['}'] = 1};
    const tally_stream *s = r->stream;
    size_t depth = 0, escaped = 0; /* the offset of the last escaped byte */
    bool in_string = false;

    for (size_t i = 0;; i++) {
        while (!is_syntax[(uint8_t)s->at[r->at + i]])
            i++;
        if ((*n = i) >= TALLY_RECORD_BYTES_MOST) break;
        if (r->at + i == s->used) TALLY_TRY(peek(r, i, &(int){0}));
        const char c = s->at[r->at + i];

        if (r->at + i == s->used || (in_string && c == '\n')) return TALLY_OK;
        if (in_string) {
            in_string = i == escaped || c != '"';
            if (i != escaped && c == '\\') escaped = i + 1;
            continue;
        }
        if (c == '{' && depth == 1 && s->at[r->at + i - 1] == '\n') return TALLY_OK;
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

/* Most objects are exactly one line, and need not be measured. */
static bool split_line(tally_objects *r, tally_json_members *m)
{
    const char *text = r->stream->at + r->at;
    size_t n = r->at && text[-1] != '\n' ? 0 : (size_t)(strchrnul(text, '\n') - text);

    n -= n && text[n - 1] == '\r';
    r->text = (tally_passage){text, n};
    if (!n || n > TALLY_RECORD_BYTES_MOST || text[n - 1] != '}' ||
        tally_json_members_split(m, r->text, NULL))
        return false;
    r->at += n;
    return true;
}

/* *is_bad_line <- whether a failure concerns only this line. */
static tally_status parse_next(tally_objects *r, json_t **record, tally_json_members *m,
                               bool *is_bad_line)
{
    const tally_stream *s = r->stream;
    json_error_t error;
    size_t n;
    int c = -1;

    r->text.n = 0;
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
    if (!record && split_line(r, m)) return TALLY_OK;
    TALLY_TRY(measure(r, &n));
    const char *text = s->at + r->at;

    r->text = (tally_passage){text, n};
    if (record) *record = tally_json_parse(text, n, &error);
    const tally_status status = !record   ? tally_json_members_split(m, r->text, &error)
                                : *record ? TALLY_OK
                                          : TALLY_FORMAT;

    *is_bad_line = status == TALLY_FORMAT;
    if (*is_bad_line)
        return TALLY_FAIL(
            FORMAT, "%s:%zu: invalid JSON: %s", s->name,
            r->line + (r->in_array && error.line > 0 ? (size_t)error.line - 1 : 0),
            error.text);
    for (const char *p = text; (p = memchr(p, '\n', n - (size_t)(p - text))); p++)
        r->newlines++;
    r->at += n;
    return status;
}

tally_status tally_objects_next(tally_objects *r, json_t **record,
                                tally_json_members *m)
{
    for (;;) {
        bool is_bad_line = false;
        const tally_status status = parse_next(r, record, m, &is_bad_line);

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
    __attribute__((cleanup(tally_json_members_close)))
    tally_json_members m = {.is_keys_only = true};
    tally_unusable_rows unusable = {.is_continued = true};
    tally_objects o = {s, &unusable};

    while (json_object_size(keys) <= TALLY_CELLS_MOST) {
        TALLY_TRY(tally_objects_next(&o, NULL, &m));
        if (!o.text.n) break;
        json_auto_t *own = m.count > json_object_size(widest) ? json_object() : NULL;

        for (size_t i = 0; i < m.count; i++) {
            json_object_set_new_nocheck(keys, m.at[i].key.at, json_true());
            if (own) json_object_set_new(own, m.at[i].key.at, json_true());
        }
        tally_keys_keep_widest(widest, own);
    }
    return TALLY_OK;
}
