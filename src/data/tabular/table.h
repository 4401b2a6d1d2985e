/* table.h — labelled sparse rows, behind the format of LIBSVM. */

#ifndef TALLY_DATA_TABLE_H
#define TALLY_DATA_TABLE_H

#include "tally/source.h"

#include "base/strbuf.h"
#include "data/tabular/frame.h"

#define TALLY_LIBSVM_EXTENSIONS ".libsvm .svm .svmlight"

typedef struct tally_libsvm {
    char *train, *test; /* files; test may be NULL: then there are no test rows */
    char *encoding, *test_encoding;
    uint64_t features; /* 0: as many as the training file has */
    uint64_t classes_most;
    bool zero_based;
    int scale; /* a tally_table_scale */
    int regression;
} tally_libsvm;

/* Fills s, whose options are a tally_libsvm.  piped: the text of the file "-"; if it is NULL,
 * standard input is read.  s->inner is owned by s. */
tally_status tally_table_read(tally_source *s, tally_passage piped);

/* The fetch and close of their tables. */
tally_status tally_table_fetch(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n, tally_real *x,
                               int32_t *label);
void tally_table_close(tally_source *s);

#endif
