/* frame.h — rows of a table as numbers in memory, and as samples. */

#ifndef TALLY_DATA_TABULAR_FRAME_H
#define TALLY_DATA_TABULAR_FRAME_H

#include "tally/source.h"

#include "data/io/shared_array.h"
#include "data/schema.h"

#include <math.h>

/* The words of an option `scale`, in the order of tally_table_scale. */
#define TALLY_TABLE_SCALES "none|standard|unit"
#define TALLY_TABLE_SCALE_HELP                                                         \
    "per feature, over the training set: standard: (x - mean) / "                      \
    "std, unit: x / largest magnitude"

typedef enum tally_table_scale {
    TALLY_TABLE_NONE,
    TALLY_TABLE_STANDARD,
    TALLY_TABLE_UNIT,
    TALLY_TABLE_AUTO /* of sparse rows: unit, unless there are too many features */
} tally_table_scale;

/* A row holds a value for each column that is in use, then that of the label.  NAN: the
 * file has none; a category is the number of its word, or -1 for a word that training
 * did not have. */
typedef struct tally_frame {
    size_t count, capacity, width;
    tally_real *cell; /* count × width; owned, unless it lies in `pages` */
    double *base;     /* owned; of each value: what it is kept less of */
    int32_t **order;  /* owned, as are its lists: of each value that is a word, the
                         final number; NULL: as it is */
    size_t *place;    /* owned; of a column of the schema in a row */
    size_t place_count;
    bool lends; /* set before it is opened: cells are to lie in `pages` */
    tally_shared_array pages;
} tally_frame;

/* Room for rows of such a table; the schema's columns in use are those not ignored now.
 * Of what f held, `lends` alone counts.  TALLY_MEMORY. */
tally_status tally_frame_open(tally_frame *f, const tally_schema *schema);

/* *row <- a row to be filled at the end; it counts once f->count has grown. */
tally_status tally_frame_room(tally_frame *f, tally_real **row);

/* What place `i` of a row keeps of a number: numbers too large for tally_real to hold
 * each whole one are kept as distances from the first. */
static inline tally_real tally_frame_keep(tally_frame *f, size_t i, double value)
{
    const double exact_limit = sizeof(tally_real) == sizeof(float) ? 0x1p24 : 0x1p53;

    if (isnan(f->base[i])) f->base[i] = fabs(value) >= exact_limit ? value : 0;
    return (tally_real)(value - f->base[i]);
}

/* From now on word k of place i is order[k]; order becomes the frame's. */
void tally_frame_renumber(tally_frame *f, size_t i, int32_t *order);

/* Makes room for so many rows at once: what is not used costs nothing. */
void tally_frame_expect(tally_frame *f, size_t rows);

/* Removes rows that lack a label or, unless the schema fills them, a value. */
void tally_frame_leave_out(tally_frame *f, const tally_schema *schema);

/* Sets from, by and empty of all numbers in the schema.  TALLY_OPTION where they cannot
 * be scaled. */
tally_status tally_frame_measure(const tally_frame *f, tally_schema *schema, int scale);

/* Row i as a sample; of a regression, *label counts TALLY_TARGET_UNIT. */
void tally_frame_sample(const tally_frame *f, const tally_schema *schema, size_t i,
                        tally_real *x, int32_t *label);

/* Where other processes of the machine find the rows while f is open; words get their
 * final numbers first.  NULL: they must read them themselves. */
json_t *tally_frame_lend(tally_frame *f);

/* f <- the rows of another process.  TALLY_FILE, TALLY_FORMAT or TALLY_MEMORY. */
tally_status tally_frame_borrow(tally_frame *f, const json_t *handle);

void tally_frame_close(tally_frame *f);

#endif
