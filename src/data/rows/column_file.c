/* column_file.c — reads the typed columns that python/tally/_tables.py writes, without pyarrow.
 *
 *     file   = "\x93TALLY" 1 0, {group}, footer, the size of the footer
 *     group  = {[null flags], [offsets], values} of each column, each padded to a multiple of 8 bytes
 *     footer = {"columns": [{"name", "type", "declared", "ticks", "zone", "has_nulls", "has_offsets"}],
 *               "groups": [{"rows", "bytes"}]}
 *
 * Integers are little-endian and have 64 bits.  The buffers and the keys are those of tally_arrow_column. */

#include "data/io/file.h"
#include "data/rows/arrow.h"

#include <sys/stat.h>

enum { HEAD_BYTES = 8, FORMAT_VERSION = 1 };

static tally_status refuse(const char *path)
{
    return TALLY_FAIL(FORMAT, "%s is truncated or damaged", path);
}

/* The groups must fill the space between the head and the footer. */
static bool has_valid_groups(const json_t *footer, uint64_t space)
{
    const json_t *groups = json_object_get(footer, "groups");

    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *g = json_array_get(groups, i);
        const uint64_t rows = (uint64_t)json_integer_value(json_object_get(g, "rows")),
                       bytes =
                           (uint64_t)json_integer_value(json_object_get(g, "bytes"));

        if (!rows || rows > bytes || bytes > space || bytes % 8) return false;
        space -= bytes;
    }
    return json_is_array(groups) && space == 0;
}

tally_status tally_column_file_open(const char *path, json_t **footer)
{
    TALLY_SCOPED_STRBUF text = {0};
    uint8_t head[HEAD_BYTES];
    struct stat info;
    json_error_t error;
    uint64_t n;

    *footer = NULL;
    if (stat(path, &info) != 0 || info.st_size < HEAD_BYTES) return TALLY_OK;
    TALLY_TRY(tally_read_at(path, 0, head, sizeof head));
    if (memcmp(head, TALLY_COLUMN_FILE_MAGIC, 6) != 0) return TALLY_OK;
    if (head[6] != FORMAT_VERSION)
        return TALLY_FAIL(FORMAT, "%s has the format %d; this Tally reads format %d",
                          path, head[6], FORMAT_VERSION);
    const uint64_t end = (uint64_t)info.st_size - sizeof n;

    TALLY_TRY(tally_read_at(path, end, &n, sizeof n));
    if (end < HEAD_BYTES || n > end - HEAD_BYTES) return refuse(path);
    if (!tally_strbuf_extend(&text, n)) return refuse(path);
    TALLY_TRY(tally_read_at(path, end - n, text.at, n));
    *footer = json_loadb(text.at, n, 0, &error);
    return has_valid_groups(*footer, end - n - HEAD_BYTES) ? TALLY_OK : refuse(path);
}

/* Returns the next buffer of a group, or NULL if the group is too short. */
static const void *take(tally_passage *rest, uint64_t bytes)
{
    const char *at = rest->at;

    if (bytes > rest->n) return NULL;
    bytes += -bytes % 8;
    *rest = (tally_passage){at + bytes, rest->n - bytes};
    return at;
}

static bool take_column(tally_arrow_column *c, const json_t *json, size_t rows,
                        tally_passage *rest)
{
    uint64_t bytes = rows * (c->type == TALLY_ARROW_FLOAT32 ? 4 : 8);

    if (c->type > TALLY_ARROW_DURATION || c->type == TALLY_ARROW_JSON || c->is_list)
        return false;
    if (json_is_true(json_object_get(json, "has_nulls")) &&
        !(c->is_null = take(rest, rows)))
        return false;
    if (tally_arrow_has_bytes(c)) {
        if (!(c->offset = take(rest, 8 * (rows + 1))) || *c->offset != 0) return false;
        for (size_t i = 0; i < rows; i++)
            if (c->offset[i + 1] < c->offset[i]) return false;
        bytes = (uint64_t)c->offset[rows];
    } else if (json_is_true(json_object_get(json, "has_offsets")) &&
               !(c->offset = take(rest, 8 * rows))) {
        return false;
    }
    return (c->values = take(rest, bytes)) != NULL;
}

tally_status tally_column_file_read(tally_arrow_reader *r, size_t group)
{
    const tally_arrow_group *g = &r->group[group];
    const json_t *columns = json_object_get(r->schema, "columns");
    uint64_t at = HEAD_BYTES;

    r->first_row = r->batch.n = 0;
    for (const tally_arrow_group *before = r->group; before < g; before++) {
        at += before->bytes;
        r->first_row += before->rows;
    }
    if (!tally_strbuf_extend(&r->batch, g->bytes))
        return tally_strbuf_status(&r->batch);
    TALLY_TRY(tally_read_at(r->path, at, r->batch.at, g->bytes));
    tally_passage rest = tally_strbuf_text(&r->batch);

    for (size_t k = 0; k < r->columns; k++)
        if (!take_column(&r->column[k], json_array_get(columns, k), g->rows, &rest))
            return refuse(r->path);
    r->rows = g->rows;
    return rest.n ? refuse(r->path) : TALLY_OK;
}
