/* matrix.h — a table in arrays of NumPy: features, and labels where they are. */

#ifndef TALLY_DATA_TABULAR_MATRIX_H
#define TALLY_DATA_TABULAR_MATRIX_H

#include "data/io/npz.h"
#include "data/tabular/csv/records.h"

/* The rows that are wanted of an archive, which may have two kinds. */
typedef enum tally_matrix_part {
    TALLY_PART_TRAIN, /* x, or else x_train */
    TALLY_PART_TEST,  /* x, or else x_test, or else x_train */
    TALLY_PART_OTHER  /* x_test, beside the training rows */
} tally_matrix_part;

typedef struct tally_matrix {
    tally_npz archive; /* owned; empty when the file is one array */
    tally_npy x, y;    /* y.values: NULL: there are no labels beside x */
    bool is_whole;     /* x has the labels too, in one of its columns */
    size_t rows;
    size_t features; /* columns of x */
    size_t columns;  /* the same, and one for y */
    size_t label;    /* the column of the labels, from 1; 0: they are nowhere */
    const char *key; /* of y in the archive; NULL: it has none */
    bool has_other;  /* there are test rows beside the training rows */
    size_t step;     /* from a row of x to the next, in values */
    size_t *place;   /* owned; of a column in the first row */
    char *text;      /* owned; of the cells of a row, as far as they were asked for */
} tally_matrix;

/* Reads all of a stream that is binary, at its first window; s is borrowed until close
 * and stays as it is.  a must be closed also after a failure.  Returns TALLY_FORMAT with
 * the name and what was expected, or TALLY_MEMORY.  Local. */
tally_status tally_matrix_open(tally_matrix *a, tally_stream *s,
                               tally_matrix_part part);

double tally_matrix_value(const tally_matrix *a, size_t row, size_t column);

/* *cell <- the value as text, until another one of that column is asked for. */
void tally_matrix_cell(tally_matrix *a, size_t row, size_t column, tally_cell *cell);

void tally_matrix_close(tally_matrix *a);

#endif
