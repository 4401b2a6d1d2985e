/* frame.h — a table in memory, and the conversion of its rows to samples. */

#ifndef TALLY_DATA_TABULAR_FRAME_H
#define TALLY_DATA_TABULAR_FRAME_H

#include "tally/source.h"

#include "data/io/shared_array.h"
#include "data/schema.h"

#include <math.h>

/* The choices of an option `scale`, in the order of tally_table_scale. */
#define TALLY_TABLE_SCALES "none|standard|unit"
#define TALLY_TABLE_SCALE_HELP                                                         \
    "per feature, over the training set: standard: (x - mean) / "                      \
    "std, unit: x / largest magnitude"

typedef enum tally_table_scale {
    TALLY_TABLE_NONE,
    TALLY_TABLE_STANDARD,
    TALLY_TABLE_UNIT,
    TALLY_TABLE_AUTO /* standard or asinh; for sparse rows unit, if features are few */
} tally_table_scale;

/* A row holds one value per column in use, then the label.  NAN means missing.  A
 * category is stored as its number, or as -1 if it did not occur in training. */
typedef struct tally_frame {
    size_t count, capacity, width;
    tally_real *cell; /* count × width; owned, unless it lies in `pages` */
    double *base;     /* owned; per position: the offset subtracted before storing */
    size_t *place;    /* owned; position in a row of each schema column */
    size_t place_count;
    bool lends; /* set before opening: store the cells in `pages` */
    tally_shared_array pages;
} tally_frame;

/* Opens an empty frame for the columns of schema that are not ignored.  Only f->lends
 * is kept from before.  Returns TALLY_MEMORY. */
tally_status tally_frame_open(tally_frame *f, const tally_schema *schema);

/* *row <- space for one more row; increment f->count to keep it. */
tally_status tally_frame_next_row(tally_frame *f, tally_real **row);

/* The value to store at position i.  Numbers too large for tally_real to represent
 * every integer are stored as offsets from the first one. */
static inline tally_real tally_frame_encode(tally_frame *f, size_t i, double value)
{
    const double exact_limit = sizeof(tally_real) == sizeof(float) ? 0x1p24 : 0x1p53;

    if (isnan(f->base[i])) f->base[i] = fabs(value) >= exact_limit ? value : 0;
    return (tally_real)(value - f->base[i]);
}

/* Category k at position i becomes order[k]. */
void tally_frame_renumber(tally_frame *f, size_t i, const int32_t *order);

/* Reserves `rows` rows at once; untouched pages cost no memory. */
void tally_frame_reserve(tally_frame *f, size_t rows);

/* The rows that lack the value of a feature. */
size_t tally_frame_count_incomplete(const tally_frame *f, const tally_schema *schema);

/* Removes rows that lack a label or, unless the schema fills them, a value. */
void tally_frame_drop_missing(tally_frame *f, const tally_schema *schema);

/* Sets from, by and empty of all numbers in the schema.  Returns TALLY_OPTION if they
 * cannot be scaled. */
tally_status tally_frame_measure(const tally_frame *f, tally_schema *schema, int scale);

/* Row i as a sample.  For regression, *label is in units of TALLY_TARGET_UNIT. */
void tally_frame_sample(const tally_frame *f, const tally_schema *schema, size_t i,
                        tally_real *x, int32_t *label);

/* A handle with which other processes of the machine can map the rows while f is open.
 * NULL: they must read the file themselves. */
json_t *tally_frame_lend(const tally_frame *f);

/* Maps the rows of another process.  Returns TALLY_FILE, TALLY_FORMAT or
 * TALLY_MEMORY. */
tally_status tally_frame_borrow(tally_frame *f, const json_t *handle);

void tally_frame_close(tally_frame *f);

#endif
