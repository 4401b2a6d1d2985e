/* batch_split.h — whether a run divides the texts of a global batch by their tokens.
 *
 * Its description then has "balance_tokens": true, and a resumed run follows that. */

#ifndef TALLY_RUN_BALANCE_BATCH_SPLIT_H
#define TALLY_RUN_BALANCE_BATCH_SPLIT_H

#include "tally/run.h"

#define BALANCE_TOKENS_KEY "balance_tokens"

/* Sets run->learner->balances_tokens.  Collective. */
tally_status run_choose_batch_split(tally_run *run);

#endif
