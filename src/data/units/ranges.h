/* ranges.h — divides files into the ranges that become units of the block store. */

#ifndef TALLY_DATA_UNITS_RANGES_H
#define TALLY_DATA_UNITS_RANGES_H

#include "data/blocks/store.h"
#include "data/rows/files.h"
#include "data/rows/rows.h"

typedef enum tally_range_kind {
    TALLY_WHOLE_FILES,
    TALLY_BYTE_RANGE, /* of tokens, or of lines that can be read without a header */
    TALLY_DELIMITED_LINES, /* bytes */
    TALLY_ROW_GROUPS,      /* end 0: all */
    TALLY_ARRAY_ROWS,
    TALLY_TEST_ARRAYS /* of a training archive */
} tally_range_kind;

/* The input of one unit. */
typedef struct tally_file_range {
    uint64_t kind;    /* a tally_range_kind; this width leaves no padding */
    tally_span files; /* of the list; several only if they are whole */
    uint64_t first, end;
    uint64_t bytes; /* its share of the file, or the size of all */
} tally_file_range;

typedef struct tally_division {
    const tally_unit *file;
    size_t files;
    uint64_t unit_bytes;
    bool groups_files;                /* grouping.h */
    const tally_row_request *request; /* NULL: any line is a row */
    /* arrow: borrowed, to list row groups; NULL: they stay together. */
    tally_arrow_reader *arrow;
    bool is_table, keeps_text_whole; /* the second applies to tables */
    tally_encoding encoding;
} tally_division;

/* Appends the ranges of all files of a tally_division.  It is a callback for tally_group_once. */
tally_status tally_ranges_divide(void *division, tally_strbuf *ranges);

/* Appends a range of whole files, or adds them to the last one if both fit into max_bytes.
 * max_bytes 0: files are not grouped. */
void tally_ranges_add_files(tally_strbuf *ranges, tally_file_range r,
                            uint64_t max_bytes);

/* Appends ranges of bytes of equal size, at most max_bytes, that cover `all`. */
void tally_ranges_add(tally_strbuf *ranges, tally_file_range all, uint64_t max_bytes);

#endif
