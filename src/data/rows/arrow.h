/* arrow.h — reads a Parquet or Arrow file as batches of raw columns.
 *
 * A reader belongs to one thread.  It starts one Python process for all its files. */

#ifndef TALLY_DATA_ROWS_ARROW_H
#define TALLY_DATA_ROWS_ARROW_H

#include "data/python/python.h"
#include "data/rows/request.h"

typedef enum tally_arrow_type {
    TALLY_ARROW_INT64,
    TALLY_ARROW_FLOAT32, /* may be NaN or infinite, as may FLOAT64 */
    TALLY_ARROW_FLOAT64,
    TALLY_ARROW_TEXT,  /* UTF-8; also dates, decimals and partition columns */
    TALLY_ARROW_BYTES, /* only with keeps_binary; of an image, its encoded file */
    TALLY_ARROW_JSON   /* any other value as text, such as true or a struct */
} tally_arrow_type;

typedef struct tally_arrow_column {
    const char *name;
    tally_arrow_type type;
    bool is_list;  /* of numbers; only with keeps_binary */
    bool is_image; /* by its type and name; the bytes are not examined */
    bool is_index; /* of a DataFrame of pandas */
    json_t
        *class_names; /* of a ClassLabel, or NULL.  Tables get TEXT, texts indices. */

    /* Of the current batch. */
    const uint8_t *is_null; /* by row; NULL: no value is missing */
    const int64_t *offset;  /* of texts, bytes and lists: row i ends at offset[i + 1] */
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

/* A new reference to a value that is neither BYTES nor a list.  A number that is not finite is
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

/* i: a row that is not null, or an offset of a list. */
static inline double tally_arrow_number(const tally_arrow_column *c, size_t i)
{
    return c->type == TALLY_ARROW_INT64     ? (double)((const int64_t *)c->values)[i]
           : c->type == TALLY_ARROW_FLOAT32 ? (double)((const float *)c->values)[i]
                                            : ((const double *)c->values)[i];
}

/* Of TEXT, BYTES or JSON.  No NUL follows it. */
static inline tally_passage tally_arrow_bytes(const tally_arrow_column *c, size_t row)
{
    return (tally_passage){(const char *)c->values + c->offset[row],
                           (size_t)(c->offset[row + 1] - c->offset[row])};
}

#define TALLY_SCOPED_ARROW_READER                                                      \
    __attribute__((cleanup(tally_arrow_close))) tally_arrow_reader

#endif
