/* table.h — labelled sparse rows in memory, behind the format of LIBSVM. */

#ifndef TALLY_DATA_TABLE_H
#define TALLY_DATA_TABLE_H

#include "tally/source.h"

#include "data/tabular/frame.h"
#include "data/tabular/libsvm_parse.h"

typedef struct tally_libsvm {
    char *train, *test; /* files; test may be NULL: then there are no test rows */
    uint64_t features;  /* 0: as many as the training file has */
    uint64_t classes_most;
    bool zero_based;
    int scale; /* a tally_table_scale */
} tally_libsvm;

/* Fills s, whose options are a tally_libsvm, from files in memory: train.bytes, and
 * test.bytes unless they are NULL.  s->inner is owned by s.  Returns TALLY_OPTION,
 * TALLY_FORMAT or TALLY_MEMORY.  Local. */
tally_status tally_table_read(tally_source *s, tally_libsvm_input train,
                              tally_libsvm_input test);

/* The rows of a split that were read. */
const tally_sparse_rows *tally_table_rows(const tally_source *s, tally_split split);

/* The fetch and close of their tables. */
tally_status tally_table_fetch(const tally_source *s, tally_split split,
                               const uint64_t *rows, size_t n, tally_real *x,
                               int32_t *label);
void tally_table_close(tally_source *s);

#endif
