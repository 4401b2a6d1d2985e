/* table_cost.h — how many rows of an embedding table a batch touches.  Local. */

#ifndef TALLY_TRAIN_COMMON_TABLE_COST_H
#define TALLY_TRAIN_COMMON_TABLE_COST_H

#include "tally/objective.h"

/* s samples touch scale × s^exponent distinct rows (Heaps' law). */
typedef struct cost_table {
    size_t rows, width; /* 0: the gradient of the first tensor is dense */
    double scale, exponent;
    bool has_tokens;       /* a token embedding, whose update is dense */
    bool is_timed_by_rows; /* the measured step has updated only the touched rows */
} cost_table;

/* The size of a model's embedding table, and the rows that a batch of typical data touches. */
cost_table cost_table_of(const tally_objective *net);

/* Fits the law to these samples of sparse input. */
tally_status cost_table_fit(cost_table *t, const tally_objective *net, tally_samples s);

double cost_table_touched(const cost_table *t, double samples);

/* Whether an all-reduce of a token embedding gains by sending rows.  batch: of one rank. */
bool cost_table_sends_tokens(const cost_table *t, double batch, int ranks);

#endif
