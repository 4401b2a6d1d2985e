/* reader.c — reads the encoded images of a shard in order. */

#include "data/image/shards/reader.h"

#include "base/allocation.h"
#include "base/text.h"
#include "data/image/shards/label.h"
#include "data/rows/files.h"

#include <inttypes.h>
#include <stdio.h>

/* ---- Parquet and Arrow ---- */

/* By name, by number, or else the only ClassLabel. */
static const tally_arrow_column *find_labels(const tally_shard_reader *r)
{
    const tally_arrow_column *column = r->arrow.column, *named = NULL;
    size_t with_names = 0;
    uint64_t number;

    for (size_t k = 0; k < r->arrow.columns; k++) {
        if (tally_shard_is_label(r, column[k].name)) return &column[k];
        if (column[k].class_names && !with_names++) named = &column[k];
    }
    if (!r->label_name) return with_names == 1 ? named : NULL;
    return tally_text_count(r->label_name, &number) && number - 1 < r->arrow.columns
               ? &column[number - 1]
               : NULL;
}

static tally_status open_columns(tally_shard_reader *r, size_t first, size_t groups)
{
    const tally_row_request request = {.content = TALLY_ROWS_TEXTS,
                                       .partitions = r->partitions};
    tally_arrow_reader *a = &r->arrow;

    a->keeps_binary = true;
    TALLY_TRY(tally_arrow_open(a, r->path, &request));
    for (size_t k = a->columns; k--;)
        if (a->column[k].is_image && a->column[k].type == TALLY_ARROW_BYTES)
            r->images = &a->column[k];
    if (!r->images) return TALLY_FAIL(FORMAT, "%s has no column of images", r->path);
    r->labels = find_labels(r);
    if (r->labels && (r->labels->is_list || r->labels->type == TALLY_ARROW_BYTES))
        return TALLY_FAIL(
            FORMAT, "%s: column %s has several values in a row, expected one label",
            r->path, r->labels->name);
    TALLY_SCOPED bool *wanted = tally_allocate(a->columns, sizeof *wanted);

    if (!wanted) return TALLY_FAIL(MEMORY, "no memory to read %s", r->path);
    wanted[r->images - a->column] = true;
    if (r->labels) wanted[r->labels - a->column] = true;
    return tally_arrow_select(a, first, groups, wanted);
}

static tally_status next_row(tally_shard_reader *r, bool *found)
{
    if (r->row >= r->arrow.rows) {
        TALLY_TRY(tally_arrow_next(&r->arrow));
        r->row = 0;
    }
    *found = r->arrow.rows > 0;
    if (!*found) return TALLY_OK;
    const size_t row = r->row++;

    snprintf(r->name, sizeof r->name, "row %" PRIu64, r->arrow.first_row + row + 1);
    if (!tally_arrow_is_null(r->images, row))
        r->image = tally_arrow_bytes(r->images, row);
    if (!r->labels) return TALLY_OK;
    json_auto_t *value = tally_arrow_json(r->labels, row);

    /* A ClassLabel of -1 has no name, and means no label. */
    return tally_shard_set_json_label(
        r,
        r->labels->class_names && json_is_integer(value)
            ? json_array_get(r->labels->class_names, (size_t)json_integer_value(value))
            : value);
}

/* ---- either ---- */

tally_status tally_shard_reader_open(tally_shard_reader *r, const char *path,
                                     size_t first, size_t groups)
{
    tally_shard_tar_close(r);
    r->images = r->labels = NULL;
    r->path = path;
    r->kinds = 0;
    return tally_file_is_arrow(path) ? open_columns(r, first, groups)
                                     : tally_shard_tar_open(r);
}

tally_status tally_shard_reader_next(tally_shard_reader *r, bool *found)
{
    r->image = tally_passage_of("");
    r->members = 0;
    tally_shard_set_label(r, tally_passage_of(""));
    TALLY_TRY(r->is_tar ? tally_shard_tar_next(r, found) : next_row(r, found));
    return tally_strbuf_status(&r->label);
}

void tally_shard_reader_close(tally_shard_reader *r)
{
    tally_shard_tar_close(r);
    tally_arrow_close(&r->arrow);
    tally_strbuf_close(&r->label);
    tally_strbuf_close(&r->bytes);
    tally_strbuf_close(&r->text);
    tally_strbuf_close(&r->extensions);
    *r = (tally_shard_reader){0};
}
