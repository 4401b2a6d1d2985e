/* arrow.h — reads a Parquet or Arrow file as batches of raw columns.
 *
 * A reader belongs to one thread.  It starts one Python process for all its files, unless they are
 * column files (column_file.c). */

#ifndef TALLY_DATA_ROWS_ARROW_H
#define TALLY_DATA_ROWS_ARROW_H

#include "data/python/python.h"
#include "data/rows/request.h"

typedef enum tally_arrow_type {
    TALLY_ARROW_INT64,
    TALLY_ARROW_FLOAT32, /* may be NaN or infinite, as may FLOAT64 */
    TALLY_ARROW_FLOAT64,
    TALLY_ARROW_TEXT, /* UTF-8; also the exact digits of decimals, and partition columns */
    TALLY_ARROW_BYTES, /* with keeps_binary or keeps_types; of an image, its encoded file */
    TALLY_ARROW_JSON, /* any other value as text, such as true or a struct */

    /* The following types are 64-bit ticks.  Without keeps_types they arrive as TEXT. */
    TALLY_ARROW_TIMESTAMP, /* since 1970; in UTC, if the column has offsets */
    TALLY_ARROW_DATE,
    TALLY_ARROW_TIME, /* since midnight */
    TALLY_ARROW_DURATION
} tally_arrow_type;

typedef struct tally_arrow_column {
    const char *name;
    tally_arrow_type type;
    bool is_list;  /* of numbers; only with keeps_binary */
    bool is_image; /* by its type and name; the bytes are not examined */
    bool is_index; /* of a DataFrame of pandas */
    /* class_names: those of a ClassLabel, or NULL.  Tables get TEXT, texts indices. */
    json_t *class_names;
    tally_declared_type declared; /* with keeps_types */
    int64_t ticks;                /* in a second */
    const char *zone; /* of a timestamp; "" if it has none, or no name for it */

    /* The values of the current batch. */
    const uint8_t *is_null; /* by row; NULL: no value is missing */
    /* Row i of texts, bytes and lists ends at offset[i + 1].  A timestamp with a time zone is offset[i]
     * seconds east of UTC. */
    const int64_t *offset;
    const void *values;
} tally_arrow_column;

/* A row group of Parquet, or a record batch of Arrow. */
typedef struct tally_arrow_group {
    uint64_t rows, bytes; /* uncompressed */
} tally_arrow_group;

/* Set keeps_binary in a zeroed struct. */
typedef struct tally_arrow_reader {
    bool keeps_binary; /* otherwise bytes and lists are JSON, as for the row reader */

    const char *path; /* borrowed */
    tally_arrow_column *column;
    size_t columns;
    tally_arrow_group *group; /* after tally_arrow_list_groups */
    size_t groups;
    size_t rows;        /* of the current batch */
    uint64_t first_row; /* its position in the file */

    bool is_column_file;
    size_t next_group, end_group; /* of such a file */
    tally_python python;
    json_t *schema;
    tally_strbuf batch;
} tally_arrow_reader;

/* Opens a file in place of the last one, and selects the groups of the request.  The columns are
 * those of the row reader: partition columns come last, and in a table a vector v is v[0], v[1],
 * ...  Close r also after a failure.  Returns TALLY_FORMAT, TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_arrow_open(tally_arrow_reader *r, const char *path,
                              const tally_row_request *q);

tally_status tally_arrow_list_groups(tally_arrow_reader *r);

/* Restarts at group `first`.  count 0: to the end.  wanted: by column; NULL: all. */
tally_status tally_arrow_select(tally_arrow_reader *r, size_t first, size_t count,
                                const bool *wanted);

/* Reads a batch of a few megabytes.  r->rows is 0 after the last one. */
tally_status tally_arrow_next(tally_arrow_reader *r);

void tally_arrow_close(tally_arrow_reader *r);

/* While true, a closed reader leaves its Python process to the next one, of any thread.  false ends that process. */
void tally_arrow_reuse_process(bool reuses);

/* A new reference to a value that is no list.  A number that is not finite is
 * null.  Returns NULL if memory is short or the value is invalid. */
json_t *tally_arrow_json(const tally_arrow_column *c, size_t row);

/* Appends such a value as the row reader's cell: a string as it is, nothing for null, and
 * otherwise JSON with these flags. */
tally_status tally_arrow_print(const tally_arrow_column *c, size_t row,
                               tally_strbuf *to);

#define TALLY_CELL_JSON_FLAGS (JSON_ENCODE_ANY | JSON_REAL_PRECISION(15))

static inline bool tally_arrow_is_null(const tally_arrow_column *c, size_t row)
{
    return c->is_null && c->is_null[row];
}

static inline bool tally_arrow_has_bytes(const tally_arrow_column *c)
{
    return c->type >= TALLY_ARROW_TEXT && c->type <= TALLY_ARROW_JSON;
}

/* The whole seconds of a value in ticks.  The sum wraps around far beyond the range of dates. */
static inline tally_time tally_arrow_time(const tally_arrow_column *c, size_t row)
{
    const int64_t ticks = ((const int64_t *)c->values)[row];
    const int32_t offset = c->offset ? (int32_t)(c->offset[row] % 86400) : 0;
    const uint64_t seconds = (uint64_t)(ticks / c->ticks - (ticks % c->ticks < 0));

    return (tally_time){(int64_t)(seconds + (uint64_t)offset), offset,
                        c->offset != NULL};
}

/* i: a row that is not null, or an offset of a list.  Ticks become seconds. */
static inline double tally_arrow_number(const tally_arrow_column *c, size_t i)
{
    if (c->type >= TALLY_ARROW_TIMESTAMP)
        return (double)((const int64_t *)c->values)[i] / (double)c->ticks;
    return c->type == TALLY_ARROW_INT64     ? (double)((const int64_t *)c->values)[i]
           : c->type == TALLY_ARROW_FLOAT32 ? (double)((const float *)c->values)[i]
                                            : ((const double *)c->values)[i];
}

/* One cell of a column of TEXT, BYTES or JSON.  No NUL follows it. */
static inline tally_passage tally_arrow_bytes(const tally_arrow_column *c, size_t row)
{
    return (tally_passage){(const char *)c->values + c->offset[row],
                           (size_t)(c->offset[row + 1] - c->offset[row])};
}

#define TALLY_SCOPED_ARROW_READER                                                      \
    __attribute__((cleanup(tally_arrow_close))) tally_arrow_reader

/* ---- column_file.c: the files in which the Python package stores a table ---- */

#define TALLY_COLUMN_FILE_MAGIC "\x93TALLY"

/* *footer <- the columns and groups of a file, which the caller releases; NULL if the file has another
 * format.  Returns TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_column_file_open(const char *path, json_t **footer);

/* Makes a group the current batch of r, whose schema is the footer and whose groups are listed. */
tally_status tally_column_file_read(tally_arrow_reader *r, size_t group);

#endif
