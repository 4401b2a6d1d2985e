/* reduce.h — the general all-reduce for a run's setup, checkpoints and reports. */

#ifndef TALLY_COMM_COLLECTIVE_REDUCE_H
#define TALLY_COMM_COLLECTIVE_REDUCE_H

#include "tally/collective.h"

/* The result of tally_all_reduce, without its comparison, and with no memory kept for later calls. */
tally_status tally_all_reduce_once(tally_comm *c, void *v, size_t n, tally_kind kind,
                                   tally_operator how);

/* The workspace of reductions, and a sum for each power of two that a length was rounded up to. */
typedef struct reduce_workspace reduce_workspace;
reduce_workspace *reduce_workspace_new(void);
void reduce_workspace_free(reduce_workspace *kept);

/* Reduces n values in place.  kept may be NULL.  Collective. */
struct tally_pg_call;
tally_status reduce_by_messages(tally_comm *c, reduce_workspace *kept,
                                const struct tally_pg_call *call, void *v, size_t n);

struct tally_pg_call reduce_call_of(tally_kind kind, tally_operator how);

#endif
