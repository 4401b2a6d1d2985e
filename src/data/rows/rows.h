/* rows.h — reads the rows of a CSV, TSV, JSON Lines, Parquet or Arrow file. */

#ifndef TALLY_DATA_ROWS_ROWS_H
#define TALLY_DATA_ROWS_ROWS_H

#include "data/rows/arrow.h"
#include "data/rows/objects.h"
#include "data/rows/unusable.h"
#include "data/tabular/csv/dialect.h"

/* The counts of irregular rows, over all files that a reader has opened. */
typedef struct tally_row_counts {
    size_t around, headers,
        empty;       /* skipped: titles and units; repeated headers; empty rows */
    size_t unquoted; /* rows whose quotes are read as text */
} tally_row_counts;

/* Set the first group in a zeroed struct, which then does not move. */
typedef struct tally_row_reader {
    tally_row_request request;
    tally_unusable_rows *unusable; /* borrowed; NULL: a malformed row is an error */
    const char *extra_partitions;  /* for the request of each file */

    tally_stream stream; /* if binary, it holds NumPy arrays, which the caller reads */
    tally_dialect dialect; /* the file's name and columns */
    json_t *class_names;   /* by column, of the indices in a Parquet or Arrow file */
    bool has_objects;      /* the file is not delimited text */
    tally_records record;  /* the current row */
    json_t *object;        /* the same, of TALLY_ROWS_EXAMPLES */
    tally_passage json;    /* its text, in a file of JSON */
    tally_row_counts counts;
    uint64_t hash; /* of the cells of objects */

    size_t at; /* in the stream's window; or the next row of the Arrow batch */
    tally_objects objects;
    tally_arrow_reader arrow; /* its path is set if the file is Parquet or Arrow */
    tally_strbuf text;        /* of the cells of its current row */
    json_t *partitions;       /* partitions.h */
    tally_cell *partition;    /* the last cells of each row of delimited text */
    size_t partition_count;
    tally_json_members members,
        constants; /* of the current object, and of the partitions */
    json_t *queue; /* [text, line] of each object that has been read ahead */
    size_t taken;  /* of those */
    json_t *keys;  /* by key, an array of its columns */
    tally_arena cells;
} tally_row_reader;

/* Opens a file in place of the last one.  path: borrowed; "-" is standard input, and NULL is
 * r->stream, which is open.  Close r also after a failure.  Returns TALLY_FILE, TALLY_FORMAT,
 * TALLY_OPTION, TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_row_reader_open(tally_row_reader *r, const char *path);

/* *found: false after the last row. */
tally_status tally_row_reader_next(tally_row_reader *r, bool *found);

/* Appends columns that the open file lacks, and whose cells are empty.  In JSON, they may be the keys of
 * later objects.  names: an array. */
tally_status tally_row_reader_add_absent(tally_row_reader *r, const json_t *names);

/* Adds the names of a table's columns to the object `names`; of JSON, the keys of all objects.  With an
 * end, it reads those bytes of JSON Lines.  *header starts as 0 and identifies the last header: a file that
 * repeats it adds nothing.  widest: see tally_objects_list_keys.  r has no rows afterwards. */
tally_status tally_row_reader_list_columns(tally_row_reader *r, const char *path,
                                           uint64_t first, uint64_t end,
                                           uint64_t *header, json_t *names,
                                           json_t *widest);

void tally_row_reader_close(tally_row_reader *r);

#define TALLY_SCOPED_ROW_READER                                                        \
    __attribute__((cleanup(tally_row_reader_close))) tally_row_reader

/* ---- arrow_rows.c: the part for Parquet and Arrow files ---- */

tally_status tally_arrow_rows_open(tally_row_reader *r, const char *path);
tally_status tally_arrow_rows_next(tally_row_reader *r, bool *found);

/* *object <- the current row, which the caller releases also after a failure. */
tally_status tally_arrow_rows_object(const tally_row_reader *r, json_t **object);

#endif
