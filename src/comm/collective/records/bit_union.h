/* bit_union.h — the union of the ranks' sets of bits, in few bytes if they are equal, sparse or in long runs. */

#ifndef TALLY_COMM_COLLECTIVE_RECORDS_BIT_UNION_H
#define TALLY_COMM_COLLECTIVE_RECORDS_BIT_UNION_H

#include "comm/collective/reduce.h"

/* These are collective and blocking. */

/* flags <- their bitwise OR over the ranks, as a plain all-reduce. */
tally_status bit_union_of_flags(tally_comm *c, reduce_workspace *kept, uint8_t *flags,
                                size_t count);

/* words <- their bitwise OR over the ranks. */
tally_status bit_union(tally_comm *c, reduce_workspace *kept, uint64_t *words,
                       size_t count);

#endif
