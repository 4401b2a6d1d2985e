/* writer.h — rows with their predictions, as delimited text or JSON lines. */

#ifndef TALLY_TOOLS_PREDICT_WRITER_H
#define TALLY_TOOLS_PREDICT_WRITER_H

#include "base/file.h"
#include "data/tabular/csv/csv_parse.h"

#include <jansson.h>
#include <stdio.h>

typedef struct predict_writer {
    const char *path;       /* borrowed; NULL: standard output */
    bool json, all_classes; /* JSON lines; a probability for every class */
    const tally_schema *schema;
    const tally_dialect *form;  /* of the current part; the output is like the first */
    const size_t *text_columns; /* as in predict_input */
    /* Unless NULL, the name of a further cell of each row, which follows the prediction. */
    const char *last_column;
    char separator, point; /* set by open, as are the next */
    size_t columns;
    json_t *names;       /* of the columns, or NULL */
    size_t *cell;        /* owned; of each column in the current part; SIZE_MAX: none */
    tally_strbuf output; /* finished rows, which the caller takes */
    char temporary[TALLY_PATH_MOST];
    tally_file file;
    tally_strbuf line; /* the rows of the batch */
} predict_writer;

tally_status predict_writer_open(predict_writer *w);

/* Matches the columns of a later part with those of the first.  Returns TALLY_FORMAT. */
tally_status predict_writer_begin_part(predict_writer *w);

/* Opens a temporary file that replaces `path` at the end, and writes the header line of
 * delimited text, if the input has one.  TALLY_FILE. */
tally_status predict_writer_create(predict_writer *w);
tally_status predict_writer_write(predict_writer *w, const char *text, size_t n);

/* Keeps the cells of a row, or the object of `row` (which may be NULL), until its prediction is
 * known: *from <- their offset. */
tally_status predict_writer_keep(predict_writer *w, const tally_records *cells,
                                 const tally_row_reader *row, size_t *from);

/* Appends to w->output the kept row with p[0..classes), the probabilities or the standardized target.  Kept rows stay
 * until predict_writer_clear. */
tally_status predict_writer_row(predict_writer *w, size_t from, size_t best,
                                const tally_real *p);
void predict_writer_clear(predict_writer *w);

/* After a success the output file is complete. */
tally_status predict_writer_finish(predict_writer *w);
void predict_writer_close(predict_writer *w);

#endif
