/* encoding.h — the features of a table's values, as a dense or a sparse sample. */

#ifndef TALLY_DATA_TABULAR_FEATURES_ENCODING_H
#define TALLY_DATA_TABULAR_FEATURES_ENCODING_H

#include "data/schema.h"
#include "data/sparse_rows.h"
#include "kernels/vector/elementary.h"

#include <math.h>

/* Receives the columns of a sample in order.  Set one of the pointers. */
typedef struct tally_feature_writer {
    tally_real *dense;
    tally_sparse_batch *sparse; /* with capacity for tally_schema_entries more */
    size_t next;                /* the first feature of the next column */
} tally_feature_writer;

/* index: -1 if the category is unknown, and tally_category_of_missing if it is missing. */
void tally_encode_category(tally_feature_writer *w, const tally_column *c,
                           int32_t index);
void tally_encode_level(tally_feature_writer *w, const tally_column *c, double value);
void tally_encode_date(tally_feature_writer *w, const tally_column *c, double hours);
void tally_encode_indicator(tally_feature_writer *w, bool is_missing);

static inline tally_real tally_column_scale(const tally_column *c, double value)
{
    const double z = ((isnan(value) ? c->empty : value) - c->from) / c->by;

    return (tally_real)(c->asinh ? tally_math_asinh(z) : z);
}

/* Writes the features of a number or a date.  NAN: it is missing. */
static inline void tally_encode_number(tally_feature_writer *w, const tally_column *c,
                                       double value)
{
    if (c->date.order)
        tally_encode_date(w, c, value);
    else if (w->dense)
        w->dense[w->next++] = tally_column_scale(c, value);
    else if (w->sparse)
        tally_sparse_batch_add(w->sparse, w->next++, tally_column_scale(c, value));
    if (c->has_levels) tally_encode_level(w, c, value);
    if (c->has_indicator) tally_encode_indicator(w, isnan(value));
}

/* An upper bound of the nonzero features of a sample. */
size_t tally_schema_entries(const tally_schema *schema);

/* Whether samples are better delivered as sparse rows. */
bool tally_schema_is_sparse(const tally_schema *schema);

#endif
