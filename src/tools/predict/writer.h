/* writer.h — rows with their answers, as delimited text or JSON lines. */

#ifndef TALLY_TOOLS_PREDICT_WRITER_H
#define TALLY_TOOLS_PREDICT_WRITER_H

#include "base/file.h"
#include "data/tabular/csv/csv_parse.h"

#include <jansson.h>
#include <stdio.h>

typedef struct predict_writer {
    const char *path; /* borrowed; NULL: standard output */
    bool json, every; /* JSON lines; a probability for every class */
    const tally_schema *schema;
    const tally_dialect
        *form; /* of the input: the output has its separator and point */
    char fresh[TALLY_PATH_MOST];
    tally_file file;
    char *line; /* owned; what grows */
    size_t used, room;
} predict_writer;

/* Opens a file beside `path`, which takes its place at the end.  TALLY_FILE. */
tally_status predict_writer_open(predict_writer *w);

/* The line with the names, of delimited text whose input has one. */
tally_status predict_writer_head(predict_writer *w);

/* Keeps the cells of a row until its answer is known: *from <- where they are. */
tally_status predict_writer_keep(predict_writer *w, const tally_records *cells,
                                 size_t *from);

/* Writes the kept row with p[0..classes), probabilities or the number, and forgets
 * nothing: predict_writer_forget does. */
tally_status predict_writer_row(predict_writer *w, size_t from, size_t best,
                                const tally_real *p);
void predict_writer_forget(predict_writer *w);

/* Everything is in its place when it succeeds. */
tally_status predict_writer_finish(predict_writer *w);
void predict_writer_close(predict_writer *w);

#endif
