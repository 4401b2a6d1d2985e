/* arrow.c — reads a Parquet or Arrow file as batches of raw columns, from python/arrow.py. */

#include "data/rows/arrow.h"

#include "data/json.h"
#include "data/rows/partitions.h"

#include <pthread.h>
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

/* ---- the idle process ---- */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static tally_python idle;
static _Atomic bool keeps_idle;

static void swap_with_idle(tally_python *p)
{
    const tally_python given = *p;

    pthread_mutex_lock(&lock);
    if (keeps_idle || !given.child) {
        *p = idle;
        idle = given;
    }
    pthread_mutex_unlock(&lock);
}

void tally_arrow_reuse_process(bool reuses)
{
    __attribute__((cleanup(tally_python_close))) tally_python last = {0};

    keeps_idle = reuses;
    if (!reuses) swap_with_idle(&last);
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
    if (r->python.child) swap_with_idle(&r->python);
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
        const size_t ticks = count_at(c, "ticks");

        r->column[r->columns] = (tally_arrow_column){
            name,
            (tally_arrow_type)count_at(c, "type"),
            json_is_true(json_object_get(c, "is_list")),
            json_is_true(json_object_get(c, "is_image")),
            json_is_true(json_object_get(c, "is_index")),
            json_object_get(json_object_get(r->schema, "classes"), name),
            (tally_declared_type)count_at(c, "declared"),
            ticks >= 1 && ticks <= 1000000000 ? (int64_t)ticks : 1,
            tally_json_text_at(c, "zone")};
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

static tally_status open_in_python(tally_arrow_reader *r, const tally_row_request *q)
{
    const bool is_table = q->content == TALLY_ROWS_TABLE && !r->keeps_binary;
    const char *path = r->path;
    json_auto_t *partitions = NULL;
    char purpose[400];

    snprintf(purpose, sizeof purpose, "%.300s is Parquet or Arrow, which", path);
    if (!r->python.child) swap_with_idle(&r->python);
    if (!r->python.child) {
        tally_python_close(&r->python);
        TALLY_TRY(tally_python_open(&r->python, &tally_script_arrow, purpose));
    }
    TALLY_TRY(tally_partitions_read(path, q, &partitions));
    json_t *request =
        json_pack("{s:s, s:s, s:O, s:o?, s:b, s:b, s:b, s:b}", "call", "open", "path",
                  path, "partitions", partitions, "table",
                  is_table ? describe_table(q) : NULL, "keeps_binary", r->keeps_binary,
                  "names_classes", q->content < TALLY_ROWS_TEXTS, "drops_nulls",
                  q->content == TALLY_ROWS_EXAMPLES, "keeps_types", q->keeps_types);

    return call(r, request, &r->schema);
}

tally_status tally_arrow_open(tally_arrow_reader *r, const char *path,
                              const tally_row_request *q)
{
    close_file(r);
    r->path = path;
    TALLY_TRY(tally_column_file_open(path, &r->schema));
    r->is_column_file = r->schema != NULL;
    TALLY_TRY(r->is_column_file ? tally_arrow_list_groups(r) : open_in_python(r, q));
    TALLY_TRY(read_columns(r));
    return tally_arrow_select(r, q->first_group, q->groups, NULL);
}

tally_status tally_arrow_list_groups(tally_arrow_reader *r)
{
    json_auto_t *reply = NULL;

    if (r->group) return TALLY_OK;
    if (!r->is_column_file)
        TALLY_TRY(call(r, json_pack("{s:s}", "call", "list_groups"), &reply));
    const json_t *groups = json_object_get(reply ? reply : r->schema, "groups");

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

    r->rows = 0;
    r->next_group = first;
    r->end_group = count && first + count < r->groups ? first + count : r->groups;
    if (r->is_column_file) return TALLY_OK;
    json_t *flags = json_array();

    for (size_t k = 0; k < r->columns; k++)
        json_array_append_new(flags, json_boolean(!wanted || wanted[k]));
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
    if (r->is_column_file)
        return r->next_group < r->end_group ? tally_column_file_read(r, r->next_group++)
                                            : TALLY_OK;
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
