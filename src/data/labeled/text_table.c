/* text_table.c — reads a file of any tabular format as rows of strings.
 *
 *     CSV, TSV                       the separator and the header are detected as for any table
 *     JSON Lines, Parquet, Arrow     the columns are the keys of the first objects */

#include "data/labeled/text_table.h"

#include "tally/layout.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/io/file_name.h"
#include "data/tabular/csv/dialect.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unicode/utf8.h>

enum { PREVIEW_ROWS = 200, SENTENCE_BLANKS = 3 };

/* ---- delimited text ---- */

/* NULL if out of memory. */
static json_t *string_of(const tally_cell *c)
{
    TALLY_SCOPED uint8_t *text = tally_allocate(3 * (size_t)c->n + 1, 1);
    size_t used = 0;

    for (int32_t i = 0; text && i < (int32_t)c->n;) {
        const uint32_t code = (uint32_t)tally_cell_character(c, &i);

        U8_APPEND_UNSAFE(text, used, code);
        i += c->doubled && code == '"';
    }
    return text ? json_stringn_nocheck((const char *)text, used) : NULL;
}

static bool repeats_header(const tally_text_table *t, const json_t *row)
{
    for (size_t k = 0; t->names && k < t->columns; k++)
        if (!json_equal(json_array_get(row, k), json_array_get(t->names, k)))
            return false;
    return t->names && t->columns > 1;
}

static tally_status next_record(tally_text_table *t, bool *found)
{
    tally_record_reader *r = &t->reader;

    do
        TALLY_TRY(tally_records_next(&r->records, &r->stream, &r->at, found));
    while (*found && tally_records_is_blank(&r->records));
    return TALLY_OK;
}

static tally_status next_delimited(tally_text_table *t, json_t *row)
{
    const tally_records *c = &t->reader.records;
    bool found;

    do {
        json_array_clear(row);
        TALLY_TRY(next_record(t, &found));
        if (!found) return TALLY_OK;
        size_t n = c->count;

        while (n > t->columns && c->cell[n - 1].n == 0)
            n--;
        if (n != t->columns)
            return TALLY_FAIL(
                FORMAT,
                "%s: line %zu has %zu field%s, expected %zu; put texts with a separator or a line break in double quotes",
                t->file, c->line, n, tally_text_plural(n), t->columns);
        for (size_t k = 0; k < n; k++)
            json_array_append_new(row, string_of(&c->cell[k]));
    } while (repeats_header(t, row));
    json_array_append_new(row, json_integer((json_int_t)c->line));
    return TALLY_OK;
}

static tally_status next_line(tally_text_table *t, json_t *row)
{
    tally_record_reader *r = &t->reader;

    while (json_array_size(row) == 0 && r->at < r->stream.used) {
        const char *line = r->stream.at + r->at,
                   *end = memchr(line, '\n', r->stream.used - r->at);
        const size_t n = end ? (size_t)(end - line) : r->stream.used - r->at;

        r->at += n + 1;
        r->line++;
        if (n > TALLY_CELL_MOST)
            return TALLY_FAIL(FORMAT, "%s: line %zu has more than %d bytes", t->file,
                              r->line, TALLY_CELL_MOST);
        if (strspn(line, " \t\r") >= n) continue;
        json_array_append_new(
            row, string_of(&(tally_cell){line, (uint32_t)(n - (line[n - 1] == '\r'))}));
        json_array_append_new(row, json_integer((json_int_t)r->line));
    }
    return TALLY_OK;
}

static bool has_sentence_for_name(const tally_dialect *d,
                                  const tally_text_schema *known)
{
    for (size_t k = 0; d->name && k < d->columns; k++) {
        size_t blanks = 0;

        for (const char *p = d->name[k]; *p; p++)
            blanks += *p == ' ';
        if (strcmp(d->name[k], known->name[0]) == 0) return false;
        if (blanks >= SENTENCE_BLANKS && strlen(d->name[k]) >= 20) return true;
    }
    return false;
}

/* A row of texts looks like a header to the detection of tables, so its guess is checked. */
static tally_status detect(tally_dialect *d, tally_stream *s,
                           const tally_labeled_text *o, const tally_text_schema *known)
{
    char names[3][TALLY_WORD_MOST];
    tally_column columns[] = {
        {names[0],                                          TALLY_NUMBER},
        {names[1],                                                 known->texts == 2 ? TALLY_NUMBER : TALLY_IGNORED},
        {names[2]}
    };
    const tally_schema expected = {known->texts ? 3 : 0, columns, known->separator,
                                   *known->name[0] != '\0'};
    tally_csv csv = {.label = o->label,
                     .target = o->target,
                     .header = o->header,
                     .separator = o->separator};
    const char *named = o->label ? o->label : o->target;
    const bool may_lack_header = o->header == TALLY_HEADER_AUTO &&
                                 (!named || tally_text_count(named, &(uint64_t){0}));

    memcpy(names, known->name, sizeof names);
    const tally_status status = tally_dialect_detect(d, s, &csv, &expected);

    if (!may_lack_header || (!status && !has_sentence_for_name(d, known)))
        return status;
    tally_dialect_close(d);
    tally_error_clear();
    csv.header = TALLY_HEADER_FALSE;
    return tally_dialect_detect(d, s, &csv, &expected);
}

static tally_status open_delimited(tally_text_table *t, const tally_labeled_text *o,
                                   const tally_text_schema *known)
{
    __attribute__((cleanup(tally_dialect_close))) tally_dialect d = {0};
    tally_record_reader *r = &t->reader;
    bool found = true;

    TALLY_TRY(tally_stream_expect_table(&r->stream));
    if (r->stream.binary)
        return TALLY_FAIL(FORMAT, "%s has arrays of numbers, not texts", t->file);
    TALLY_TRY(detect(&d, &r->stream, o, known));
    t->columns = d.columns;
    t->separator = d.separator;
    r->records =
        (tally_records){.name = t->file, .separator = d.separator, .next_line = 1};
    t->names = d.name ? json_array() : NULL;
    for (size_t k = 0; d.name && k < d.columns; k++)
        json_array_append_new(t->names, json_string(d.name[k]));
    for (size_t i = 0; i < d.first && found; i++)
        TALLY_TRY(next_record(t, &found));
    return TALLY_OK;
}

/* ---- objects ---- */

static json_t *string_of_value(json_t *value)
{
    if (json_is_string(value)) return json_incref(value);
    TALLY_SCOPED char *text =
        value && !json_is_null(value)
            ? json_dumps(value, JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))
            : NULL;

    return json_string(text ? text : "");
}

static void fill_row(const tally_text_table *t, const json_t *object, size_t line,
                     json_t *row)
{
    for (size_t k = 0; k < t->columns; k++)
        json_array_append_new(row, string_of_value(json_object_get(
                                       object, tally_text_cell(t->names, k).at)));
    json_array_append_new(row, json_integer((json_int_t)line));
}

/* The preview holds pairs of an object and its line until all its keys are known. */
static tally_status open_objects(tally_text_table *t)
{
    json_auto_t *keys = json_object();
    const char *key;
    json_t *value;

    t->reads_objects = true;
    t->names = json_array();
    while (json_array_size(t->preview) < PREVIEW_ROWS) {
        json_auto_t *object = NULL;

        TALLY_TRY(tally_record_next(&t->reader, &object));
        if (!object) break;
        json_object_update(keys, object);
        json_array_append_new(t->preview,
                              json_pack("[O, I]", object, (json_int_t)t->reader.line));
    }
    json_object_foreach(keys, key, value)
    {
        json_array_append_new(t->names, json_string(key));
    }
    t->columns = json_array_size(t->names);
    for (size_t i = 0; i < json_array_size(t->preview); i++) {
        const json_t *pair = json_array_get(t->preview, i);
        json_t *row = json_array();

        fill_row(t, json_array_get(pair, 0),
                 (size_t)json_integer_value(json_array_get(pair, 1)), row);
        json_array_set_new(t->preview, i, row);
    }
    return TALLY_OK;
}

/* ---- any format ---- */

/* *row <- a new one; NULL after the last. */
static tally_status read_row(tally_text_table *t, json_t **row)
{
    json_auto_t *cells = json_array();
    json_auto_t *object = NULL;

    *row = NULL;
    if (t->reads_objects) TALLY_TRY(tally_record_next(&t->reader, &object));
    if (object) fill_row(t, object, t->reader.line, cells);
    if (!t->reads_objects)
        TALLY_TRY(t->reads_lines ? next_line(t, cells) : next_delimited(t, cells));
    if (cells && json_array_size(cells) == 0) return TALLY_OK;
    if (json_array_size(cells) != t->columns + 1)
        return TALLY_FAIL(MEMORY, "no memory for a row of %s", t->file);
    *row = json_incref(cells);
    return TALLY_OK;
}

static tally_status open_stream(tally_text_table *t, const tally_labeled_text *o,
                                const tally_text_schema *known, bool needs_labels)
{
    tally_stream *s = &t->reader.stream;

    TALLY_TRY(tally_stream_open(s, t->path, o->encoding));
    const char *name = s->member ? s->member : s->name;

    t->reader.at = s->skip;
    if (tally_name_is_of(name, ".jsonl .ndjson .json") ||
        (s->at[s->skip] == '{' && !tally_name_is_of(name, ".csv .tsv")))
        return open_objects(t);
    t->reads_lines = !needs_labels && known->texts < 2 &&
                     tally_name_is_of(name, ".txt") && !o->separator &&
                     o->header != TALLY_HEADER_TRUE;
    t->columns = 1;
    return t->reads_lines ? tally_stream_whole(s) : open_delimited(t, o, known);
}

tally_status tally_text_table_open(tally_text_table *t, const char *path,
                                   const tally_labeled_text *o,
                                   const tally_text_schema *known, bool needs_labels)
{
    *t = (tally_text_table){.path = strdup(path), .preview = json_array()};
    if (!t->path || !t->preview)
        return TALLY_FAIL(MEMORY, "no memory to read %s", path);
    t->file = strcmp(path, "-") == 0 ? "standard input" : t->path;
    if (tally_file_is_arrow(path)) t->reader.files = (tally_file_list){&t->path, 1};
    TALLY_TRY(t->reader.files.count ? open_objects(t)
                                    : open_stream(t, o, known, needs_labels));
    while (!t->reads_objects && json_array_size(t->preview) < PREVIEW_ROWS) {
        json_t *row;

        TALLY_TRY(read_row(t, &row));
        if (!row) break;
        json_array_append_new(t->preview, row);
    }
    return json_array_size(t->preview)
               ? TALLY_OK
               : TALLY_FAIL(FORMAT, "%s holds no rows", t->file);
}

tally_status tally_text_table_next(tally_text_table *t)
{
    json_decref(t->row);
    t->row = json_incref(json_array_get(t->preview, t->previewed++));
    return t->row || json_array_size(t->preview) < PREVIEW_ROWS ? TALLY_OK
                                                                : read_row(t, &t->row);
}

void tally_text_table_close(tally_text_table *t)
{
    tally_record_reader_close(&t->reader);
    json_decref(t->names);
    json_decref(t->preview);
    json_decref(t->row);
    free(t->path);
    *t = (tally_text_table){0};
}
