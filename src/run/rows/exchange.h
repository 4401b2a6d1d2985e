/* exchange.h — how many rows of a table a synchronous run sends.  Local. */

#ifndef TALLY_RUN_ROWS_EXCHANGE_H
#define TALLY_RUN_ROWS_EXCHANGE_H

#include "train/common/cost.h"

/* Has the open exchange send only the used rows of a token embedding, if that gains. */
tally_status run_send_used_tokens(tally_run *run);

/* The bits that the run's vote sends for each weight that all-reduce would send.  They are an estimate
 * if either sends rows, and else dense_bits, those of a coordinate.  Local. */
double run_vote_bits(const tally_run *run, double dense_bits);

/* The cost model's sizes, with the touched rows counted in some of the run's samples. */
cost_sizes run_cost_sizes(const tally_run *run, size_t powersgd_rank);

#endif
