/* allreduce.h — what the memory plan needs to know of the exchange `allreduce`. */

#ifndef TALLY_PARALLEL_EXCHANGE_ALLREDUCE_H
#define TALLY_PARALLEL_EXCHANGE_ALLREDUCE_H

#include "comm/collective/sum.h"

/* *choice <- the algorithm that a spec of this exchange selects. */
tally_status allreduce_choice_of_spec(const char *spec, tally_sum_choice *choice);

#endif
