/* arrow.c — reads a Parquet or Arrow file as batches of raw columns, from python/arrow.py. */

#include "data/rows/arrow.h"

#include "data/json.h"
#include "data/rows/partitions.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

static tally_status fail_reading(const tally_arrow_reader *r)
{
    return TALLY_FAIL(FORMAT, "cannot read %s: %s", r->path, tally_error_sentence());
}

static tally_status call(tally_arrow_reader *r, json_t *request, json_t **reply)
{
    return tally_python_call(&r->python, request, reply) ? fail_reading(r) : TALLY_OK;
}

static size_t count_at(const json_t *object, const char *key)
{
    return (size_t)json_integer_value(json_object_get(object, key));
}

/* ---- a file ---- */

static void close_file(tally_arrow_reader *r)
{
    free(r->column);
    free(r->group);
    json_decref(r->schema);
    *r = (tally_arrow_reader){r->keeps_binary, .python = r->python, .batch = r->batch};
}

void tally_arrow_close(tally_arrow_reader *r)
{
    close_file(r);
    tally_python_close(&r->python);
    tally_strbuf_close(&r->batch);
}

static tally_status read_columns(tally_arrow_reader *r)
{
    const json_t *columns = json_object_get(r->schema, "columns");

    r->column = calloc(json_array_size(columns) + 1, sizeof *r->column);
    if (!r->column)
        return TALLY_FAIL(MEMORY, "no memory for the columns of %s", r->path);
    for (; r->columns < json_array_size(columns); r->columns++) {
        const json_t *c = json_array_get(columns, r->columns);
        const char *name = tally_json_text_at(c, "name");

        r->column[r->columns] = (tally_arrow_column){
            name,
            (tally_arrow_type)count_at(c, "type"),
            json_is_true(json_object_get(c, "is_list")),
            json_is_true(json_object_get(c, "is_image")),
            json_is_true(json_object_get(c, "is_index")),
            json_object_get(json_object_get(r->schema, "classes"), name)};
    }
    return TALLY_OK;
}

/* What decides which vectors of a table become columns. */
static json_t *describe_table(const tally_row_request *q)
{
    json_t *trained = q->trained ? json_array() : NULL;

    for (size_t k = 0; q->trained && k < q->trained->count; k++)
        json_array_append_new(trained, json_string(q->trained->column[k].name));
    return json_pack("{s:o?, s:[s*, s*, s*, s*]}", "trained", trained, "options",
                     q->label, q->column_lists[0], q->column_lists[1],
                     q->column_lists[2]);
}

tally_status tally_arrow_open(tally_arrow_reader *r, const char *path,
                              const tally_row_request *q)
{
    const bool is_table = q->content == TALLY_ROWS_TABLE && !r->keeps_binary;
    json_auto_t *partitions = NULL;
    char purpose[400];

    close_file(r);
    r->path = path;
    snprintf(purpose, sizeof purpose, "%.300s is Parquet or Arrow, which", path);
    if (!r->python.child) {
        tally_python_close(&r->python);
        TALLY_TRY(tally_python_open(&r->python, &tally_script_arrow, purpose));
    }
    TALLY_TRY(tally_partitions_read(path, q, &partitions));
    json_t *request = json_pack(
        "{s:s, s:s, s:O, s:o?, s:b, s:b, s:b}", "call", "open", "path", path,
        "partitions", partitions, "table", is_table ? describe_table(q) : NULL,
        "keeps_binary", r->keeps_binary, "names_classes", q->content < TALLY_ROWS_TEXTS,
        "drops_nulls", q->content == TALLY_ROWS_EXAMPLES && !q->is_legacy);

    TALLY_TRY(call(r, request, &r->schema));
    TALLY_TRY(read_columns(r));
    return tally_arrow_select(r, q->first_group, q->groups, NULL);
}

tally_status tally_arrow_list_groups(tally_arrow_reader *r)
{
    json_auto_t *reply = NULL;

    if (r->group) return TALLY_OK;
    TALLY_TRY(call(r, json_pack("{s:s}", "call", "list_groups"), &reply));
    const json_t *groups = json_object_get(reply, "groups");

    r->group = calloc(json_array_size(groups) + 1, sizeof *r->group);
    if (!r->group)
        return TALLY_FAIL(MEMORY, "no memory for the row groups of %s", r->path);
    for (; r->groups < json_array_size(groups); r->groups++) {
        const json_t *g = json_array_get(groups, r->groups);

        r->group[r->groups] =
            (tally_arrow_group){count_at(g, "rows"), count_at(g, "bytes")};
    }
    return TALLY_OK;
}

/* ---- batches ---- */

tally_status tally_arrow_select(tally_arrow_reader *r, size_t first, size_t count,
                                const bool *wanted)
{
    json_auto_t *reply = NULL;
    json_t *flags = json_array();

    for (size_t k = 0; k < r->columns; k++)
        json_array_append_new(flags, json_boolean(!wanted || wanted[k]));
    r->rows = 0;
    return call(r,
                json_pack("{s:s, s:I, s:I, s:o}", "call", "select", "first",
                          (json_int_t)first, "count", (json_int_t)count, "wanted",
                          flags),
                &reply);
}

static const void *buffer_at(const tally_arrow_reader *r, const json_t *starts,
                             size_t i)
{
    const json_t *start = json_array_get(starts, i);

    return json_is_integer(start) ? (char *)r->batch.at + json_integer_value(start)
                                  : NULL;
}

tally_status tally_arrow_next(tally_arrow_reader *r)
{
    json_auto_t *reply = NULL;

    r->rows = 0;
    TALLY_TRY(call(r, json_pack("{s:s}", "call", "next"), &reply));
    if (!count_at(reply, "rows")) return TALLY_OK;
    if (tally_python_receive(&r->python, reply, &r->batch)) return fail_reading(r);
    const json_t *starts = json_object_get(reply, "starts");

    r->rows = count_at(reply, "rows");
    r->first_row = count_at(reply, "first_row");
    for (size_t k = 0; k < r->columns; k++) {
        r->column[k].is_null = buffer_at(r, starts, 3 * k);
        r->column[k].offset = buffer_at(r, starts, 3 * k + 1);
        r->column[k].values = buffer_at(r, starts, 3 * k + 2);
    }
    return TALLY_OK;
}

/* ---- values ---- */

json_t *tally_arrow_json(const tally_arrow_column *c, size_t row)
{
    if (tally_arrow_is_null(c, row)) return json_null();
    if (c->type == TALLY_ARROW_INT64)
        return json_integer(((const int64_t *)c->values)[row]);
    if (c->type < TALLY_ARROW_TEXT) {
        const double x = tally_arrow_number(c, row);

        return isfinite(x) ? json_real(x) : json_null();
    }
    const tally_passage text = tally_arrow_bytes(c, row);
    TALLY_SCOPED_STRBUF list = {0};
    json_error_t error;

    if (c->type == TALLY_ARROW_TEXT) return json_stringn_nocheck(text.at, text.n);
    tally_strbuf_add_text(&list, "[");
    tally_strbuf_add(&list, text.at, text.n);
    tally_strbuf_add_text(&list, "]");
    json_auto_t *parsed =
        list.failed ? NULL : tally_json_parse(list.at, list.n, &error);

    return json_incref(json_array_get(parsed, 0));
}

static int append_text(const char *text, size_t n, void *to)
{
    tally_strbuf_add(to, text, n);
    return 0;
}

tally_status tally_arrow_print(const tally_arrow_column *c, size_t row,
                               tally_strbuf *to)
{
    json_auto_t *value = tally_arrow_json(c, row);

    if (json_is_string(value))
        tally_strbuf_add(to, json_string_value(value), json_string_length(value));
    else if (!json_is_null(value) &&
             json_dump_callback(value, append_text, to, TALLY_CELL_JSON_FLAGS) != 0)
        return TALLY_FAIL(FORMAT, "cannot convert a value of column %s", c->name);
    return tally_strbuf_status(to);
}
