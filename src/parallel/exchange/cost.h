/* cost.h — time and bytes of an exchange, on a network that need not exist.  Local. */

#ifndef TALLY_PARALLEL_EXCHANGE_COST_H
#define TALLY_PARALLEL_EXCHANGE_COST_H

#include "comm/collective/cost.h"

typedef struct exchange_job {
    const tally_network *network;
    const char *codec, *aggregate;
    size_t values, buckets; /* values of each bucket; all buckets are sent at once */
    const size_t *factors;  /* for powersgd: both tally_powersgd_lengths */
} exchange_job;

typedef struct exchange_cost {
    tally_transfer transfer;
    double passes; /* over the values, beyond the work of an exchange on one rank */
} exchange_cost;

/* Returns TALLY_OPTION for a bad spec, TALLY_UNSUPPORTED for an exchange without a cost. */
tally_status exchange_cost_of(const char *spec, const exchange_job *job,
                              exchange_cost *cost);

/* *bytes <- the longest message of a compressor for so many values. */
tally_status exchange_message_bytes(const char *codec, size_t values, double *bytes);

/* Each exchange defines one beside its code.  `chosen` are its options; *cost is zeroed. */
typedef tally_status exchange_cost_function(const void *chosen, const exchange_job *job,
                                            exchange_cost *cost);

exchange_cost_function exchange_cost_allreduce, exchange_cost_ordered,
    exchange_cost_vote, exchange_cost_gather, exchange_cost_powersgd,
    exchange_cost_none;

#endif
