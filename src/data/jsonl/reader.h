/* reader.h — reads files of any format as a series of JSON objects. */

#ifndef TALLY_DATA_JSONL_READER_H
#define TALLY_DATA_JSONL_READER_H

#include "data/units/input.h"

/* Set the files and rows.request in a zeroed struct. */
typedef struct tally_record_reader {
    tally_file_list files;         /* borrowed */
    const tally_file_range *range; /* of the one file; NULL: all of each */
    tally_row_reader rows;
    bool is_open;     /* `rows` is read first */
    const char *name; /* of the file of the last record */
    size_t line;      /* its line or row, from 1 */
    size_t opened;    /* files */
} tally_record_reader;

/* *record <- the next object, which the caller releases, or NULL at the end.  Returns
 * TALLY_FILE, TALLY_FORMAT with the place, TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_record_next(tally_record_reader *r, json_t **record);

/* Puts the place of the last record before the message of a failure. */
tally_status tally_record_fail(const tally_record_reader *r, tally_status status);

void tally_record_reader_close(tally_record_reader *r);

#endif
