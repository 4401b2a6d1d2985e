/* reduction.h — elementwise reduction of one array per rank, for every dtype. */

#ifndef TALLY_COMM_PROCESS_GROUP_REDUCTION_H
#define TALLY_COMM_PROCESS_GROUP_REDUCTION_H

#include "tally/process_group.h"

size_t tally_pg_dtype_size(tally_pg_dtype dtype);
const char *tally_pg_dtype_name(tally_pg_dtype dtype);

static inline bool tally_pg_sums_reals(const tally_pg_call *call)
{
    return call->reduction == TALLY_PG_SUM &&
           call->dtype == (sizeof(tally_real) == sizeof(float) ? TALLY_PG_FLOAT32
                                                               : TALLY_PG_FLOAT64);
}

/* result[i] <- the call's reduction of parts[0][i], ..., parts[n-1][i], in this order,
 * over `bytes` bytes.  An average is the sum over `divisor`.  result may be one of the parts. */
void tally_pg_reduce(const tally_pg_call *call, const void *const *parts, int n,
                     double divisor, size_t bytes, void *result);

#endif
