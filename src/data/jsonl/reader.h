/* reader.h — reads files of any format as a series of JSON objects. */

#ifndef TALLY_DATA_JSONL_READER_H
#define TALLY_DATA_JSONL_READER_H

#include "data/jsonl/files.h"
#include "data/jsonl/objects.h"
#include "data/python/python.h"
#include "data/tabular/csv/records.h"

typedef enum tally_record_format {
    TALLY_READS_NOTHING,
    TALLY_READS_JSON,
    TALLY_READS_CSV,
    TALLY_READS_ARROW, /* or Parquet */
    TALLY_READS_DOCUMENT
} tally_record_format;

/* Set the first group in a zeroed struct.  A `stream` that is open is read first, as JSON. */
typedef struct tally_record_reader {
    tally_file_list files; /* borrowed */
    bool are_documents;
    const char *encoding;

    const char *name; /* of the file of the last record */
    size_t line;      /* its line or row, from 1 */

    tally_record_format format;
    size_t opened; /* files */
    tally_stream stream;
    tally_objects objects;
    tally_records records;
    size_t at; /* in the stream's window, or in `rows` */
    json_t *header, *rows;
    tally_python python;
} tally_record_reader;

/* *record <- the next object, which the caller releases, or NULL at the end.  Returns
 * TALLY_FILE, TALLY_FORMAT with the place, TALLY_UNSUPPORTED or TALLY_MEMORY. */
tally_status tally_record_next(tally_record_reader *r, json_t **record);

/* Puts the place of the last record before the message of a failure. */
tally_status tally_record_fail(const tally_record_reader *r, tally_status status);

void tally_record_reader_close(tally_record_reader *r);

#endif
