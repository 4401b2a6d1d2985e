/* matrix.h — a table in NumPy arrays: features and optional labels. */

#ifndef TALLY_DATA_TABULAR_MATRIX_H
#define TALLY_DATA_TABULAR_MATRIX_H

#include "data/io/npz.h"
#include "data/tabular/csv/records.h"

/* Which split of an archive to read. */
typedef enum tally_matrix_part {
    TALLY_PART_TRAIN,     /* x, or else x_train */
    TALLY_PART_TEST,      /* x, or else x_test, or else x_train */
    TALLY_PART_OTHER,     /* x_test of the training archive */
    TALLY_PART_VALIDATION /* x_val, or else as for a test */
} tally_matrix_part;

typedef struct tally_matrix {
    tally_npz archive; /* owned; empty when the file is one array */
    tally_npy x, y;    /* y.values is NULL if there is no label array */
    bool is_whole;     /* x includes the label column */
    size_t rows;
    size_t features; /* columns of x */
    size_t columns;  /* features, plus one for y */
    size_t label;    /* the label column, from 1; 0: none */
    const char *key; /* of y in the archive; NULL: it has none */
    bool has_other;  /* the archive also has a test split */
    size_t step;     /* row stride of x, in values */
    size_t *place;   /* owned; offset of each column in the first row */
    char *text;      /* owned; text of the requested cells of a row */
} tally_matrix;

/* Reads a whole binary stream, which must be at its first window.  s is borrowed until
 * close and must not be changed.  Close a also after a failure.  Returns TALLY_FORMAT
 * with the name and what was expected, or TALLY_MEMORY.  Local. */
tally_status tally_matrix_open(tally_matrix *a, tally_stream *s,
                               tally_matrix_part part);

/* Reads a whole binary stream with samples of any size.  labels: NULL, or a stream like s with
 * the array y. */
tally_status tally_matrix_open_samples(tally_matrix *a, tally_stream *s,
                                       tally_stream *labels, tally_matrix_part part);

/* Appends the arrays of a training archive that no split reads to a note.  validates: the archive
 * is also the validation file. */
void tally_matrix_describe_unused(const tally_matrix *a, bool validates, char *note,
                                  size_t capacity);

/* NaN for a label that is text; the position of the 1 for a one-hot label. */
double tally_matrix_value(const tally_matrix *a, size_t row, size_t column);

/* *cell <- the value as text, valid until the next call for that column. */
void tally_matrix_cell(tally_matrix *a, size_t row, size_t column, tally_cell *cell);

enum { TALLY_REAL_TEXT_MAX = 32 };

/* Prints the shortest text that round-trips: 0.1, also for a float.  Returns its length. */
int tally_real_print(char text[TALLY_REAL_TEXT_MAX], double value, bool single);

void tally_matrix_close(tally_matrix *a);

#endif
