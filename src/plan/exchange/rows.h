/* rows.h — when a synchronous run sends rows of a table. */

#ifndef TALLY_PLAN_EXCHANGE_ROWS_H
#define TALLY_PLAN_EXCHANGE_ROWS_H

#include "train/common/cost.h"

/* The option that makes a step dense, whatever its optimizer and exchange, as a phrase; or NULL. */
const char *plan_find_dense_option(const tally_config *o, bool has_tokens);

/* What needs the dense gradient of a table for sparse input, as a phrase; NULL if nothing does. */
const char *plan_find_row_obstacle(const tally_config *o);

/* The run and every prediction of it ask this.  The run need not be open. */
bool plan_sends_rows(const tally_config *o, const cost_table *t,
                     const tally_network *net);

#endif
