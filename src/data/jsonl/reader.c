/* reader.c — reads files of any format as a series of JSON objects.
 *
 *     JSON Lines, JSON    objects.c
 *     CSV, TSV            the header names the keys; a cell may hold messages as JSON
 *     Parquet, Arrow      pyarrow: python/arrow.py
 *     a document          {"text": the whole file} */

#include "data/jsonl/reader.h"

#include "base/text.h"
#include "data/io/file_name.h"
#include "data/json.h"
#include "data/progress.h"

#include <stdio.h>

tally_status tally_record_fail(const tally_record_reader *r, tally_status status)
{
    if (status != TALLY_FORMAT && status != TALLY_UNSUPPORTED) return status;
    return tally_fail(status, __FILE__, __LINE__, __func__, "%s:%zu: %s", r->name,
                      r->line, tally_error_sentence());
}

/* ---- CSV ---- */

/* The first of comma, semicolon and tab in the header, or none for a single column. */
static char find_separator(const tally_stream *s)
{
    const char *header = s->at + s->skip;
    const char found = header[strcspn(header, ",;\t\r\n")];

    if (tally_name_is_of(s->member ? s->member : s->name, ".tsv")) return '\t';
    if (found == ';' || found == '\t') return found;
    return ',';
}

static tally_status read_cell(const tally_cell *c, json_t **value)
{
    TALLY_SCOPED_STRBUF text = {0};
    json_error_t error;

    tally_strbuf_add_replacing(&text, (tally_passage){c->at, c->n}, "\"\"",
                               c->doubled ? "\"" : "\"\"");
    TALLY_TRY(tally_strbuf_status(&text));
    const tally_passage cell = tally_strbuf_text(&text);
    const bool is_list = strncmp(cell.at, "[{", 2) == 0;

    if (is_list && (strstr(cell.at, "'role':") || strstr(cell.at, "'from':")) &&
        cell.at[2] == '\'')
        return TALLY_FAIL(
            FORMAT, "a cell has messages in Python's notation; write them as JSON");
    *value = is_list && (strstr(cell.at, "\"role\"") || strstr(cell.at, "\"from\""))
                 ? tally_json_parse(cell.at, cell.n, &error)
                 : NULL;
    if (!*value) *value = json_stringn(cell.at, cell.n);
    if (*value) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "a cell is not UTF-8; name the file's encoding, as in "
                              "--data.encoding windows-1252");
}

/* Skips empty lines. */
static tally_status next_cells(tally_record_reader *r, bool *found)
{
    do
        TALLY_TRY(tally_records_next(&r->records, &r->stream, &r->at, found));
    while (*found && r->records.count == 1 && r->records.cell->n == 0);
    r->line = r->records.line;
    return TALLY_OK;
}

static tally_status open_csv(tally_record_reader *r)
{
    bool found;

    r->records = (tally_records){.name = r->stream.name,
                                 .separator = find_separator(&r->stream),
                                 .exact = true,
                                 .next_line = 1};
    r->at = r->stream.skip;
    r->header = json_array();
    TALLY_TRY(tally_stream_expect_table(&r->stream));
    TALLY_TRY(next_cells(r, &found));
    for (size_t i = 0; found && i < r->records.count; i++) {
        tally_cell cell = r->records.cell[i];
        json_t *name;

        for (; cell.n && *cell.at == ' '; cell.n--)
            cell.at++;
        TALLY_TRY(tally_record_fail(r, read_cell(&cell, &name)));
        json_array_append_new(r->header, name);
    }
    return TALLY_OK;
}

static tally_status read_cells(const tally_record_reader *r, json_t *record)
{
    const size_t count = r->records.count;

    if (count != json_array_size(r->header))
        return TALLY_FAIL(
            FORMAT,
            "the row has %zu field%s and the header %zu; put texts with a "
            "separator or a line break in double quotes",
            count, tally_text_plural(count), json_array_size(r->header));
    for (size_t i = 0; i < count; i++) {
        const char *name = json_string_value(json_array_get(r->header, i));
        json_t *value = NULL;

        if (!name || !*name) continue; /* such as the index of pandas */
        if (json_object_get(record, name))
            return TALLY_FAIL(FORMAT, "two columns have the name \"%.60s\"", name);
        TALLY_TRY(read_cell(&r->records.cell[i], &value));
        if (json_object_set_new(record, name, value) != 0)
            return TALLY_FAIL(MEMORY, "no memory for a row");
    }
    return TALLY_OK;
}

static tally_status next_csv(tally_record_reader *r, json_t **record)
{
    json_auto_t *row = json_object();
    bool found;

    TALLY_TRY(next_cells(r, &found));
    if (!found) return TALLY_OK;
    TALLY_TRY(tally_record_fail(r, read_cells(r, row)));
    *record = json_incref(row);
    return TALLY_OK;
}

/* ---- Parquet and Arrow ---- */

static tally_status fetch_rows(tally_record_reader *r, const char *path)
{
    json_auto_t *reply = NULL;
    const tally_status status =
        tally_python_call(&r->python, json_pack("{s:s*}", "path", path), &reply);

    json_decref(r->rows);
    r->rows = json_incref(json_object_get(reply, "rows"));
    r->at = 0;
    if (!status) return TALLY_OK;
    return TALLY_FAIL(FORMAT, "cannot read %s: %s", r->name, tally_error_sentence());
}

static tally_status open_arrow(tally_record_reader *r)
{
    char purpose[400];

    snprintf(purpose, sizeof purpose,
             "%.300s is not JSON Lines but Parquet or Arrow, which", r->name);
    if (!r->python.child)
        TALLY_TRY(tally_python_open(&r->python, &tally_script_arrow, purpose));
    return fetch_rows(r, r->name);
}

static tally_status next_arrow(tally_record_reader *r, json_t **record)
{
    if (r->at > 0 && r->at == json_array_size(r->rows)) TALLY_TRY(fetch_rows(r, NULL));
    *record = json_incref(json_array_get(r->rows, r->at++));
    r->line += *record != NULL;
    return TALLY_OK;
}

/* ---- any format ---- */

static tally_status next_document(tally_record_reader *r, json_t **record)
{
    tally_stream *s = &r->stream;

    if (r->line++ > 0) return TALLY_OK;
    TALLY_TRY(tally_stream_whole(s));
    *record = json_pack("{s:o}", "text",
                        json_stringn_nocheck(s->at + s->skip, s->used - s->skip));
    return *record ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for %s", r->name);
}

static tally_status next_object(tally_record_reader *r, json_t **record)
{
    r->objects.stream = &r->stream;
    TALLY_TRY(tally_objects_next(&r->objects, record));
    r->line = r->objects.line;
    if (r->stream.size && r->files.count == 1)
        tally_progress_report((size_t)(r->objects.bytes >> 20),
                              (size_t)(r->stream.size >> 20), "MiB are tokenized");
    return TALLY_OK;
}

static void close_file(tally_record_reader *r)
{
    tally_stream_close(&r->stream);
    tally_records_close(&r->records);
    json_decref(r->header);
    json_decref(r->rows);
    r->header = r->rows = NULL;
    r->objects = (tally_objects){0};
    r->format = TALLY_READS_NOTHING;
}

static tally_status open_file(tally_record_reader *r, const char *path)
{
    close_file(r);
    r->name = path;
    r->line = 0;
    r->format = r->are_documents            ? TALLY_READS_DOCUMENT
                : tally_file_is_arrow(path) ? TALLY_READS_ARROW
                                            : TALLY_READS_JSON;
    if (r->format == TALLY_READS_ARROW) return open_arrow(r);
    TALLY_TRY(tally_stream_open(&r->stream, path, r->encoding));
    r->name = r->stream.name;
    if (r->are_documents ||
        !tally_name_is_of(r->stream.member ? r->stream.member : path, ".csv .tsv"))
        return TALLY_OK;
    r->format = TALLY_READS_CSV;
    return open_csv(r);
}

static tally_status next_in_file(tally_record_reader *r, json_t **record)
{
    switch (r->format) {
    case TALLY_READS_JSON:
        return next_object(r, record);
    case TALLY_READS_CSV:
        return next_csv(r, record);
    case TALLY_READS_ARROW:
        return next_arrow(r, record);
    case TALLY_READS_DOCUMENT:
        return next_document(r, record);
    case TALLY_READS_NOTHING:
        break;
    }
    return TALLY_OK;
}

tally_status tally_record_next(tally_record_reader *r, json_t **record)
{
    *record = NULL;
    if (r->stream.name && r->format == TALLY_READS_NOTHING) {
        r->format = TALLY_READS_JSON;
        r->name = r->stream.name;
    }
    TALLY_TRY(next_in_file(r, record));
    while (!*record && r->opened < r->files.count) {
        if (r->files.count > 1)
            tally_progress_report(r->opened, r->files.count, "files are tokenized");
        TALLY_TRY(open_file(r, r->files.path[r->opened++]));
        TALLY_TRY(next_in_file(r, record));
    }
    return TALLY_OK;
}

void tally_record_reader_close(tally_record_reader *r)
{
    close_file(r);
    tally_python_close(&r->python);
}
