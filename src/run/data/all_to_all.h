/* all_to_all.h — a message of any length from each rank to each, while a run reads its data. */

#ifndef TALLY_RUN_DATA_ALL_TO_ALL_H
#define TALLY_RUN_DATA_ALL_TO_ALL_H

#include "tally/comm.h"

#include "data/blocks/group.h"

/* senders: of each rank, whether it sends anything, as a uint64_t.  The rest is as for
 * tally_group_all_to_all.  Collective. */
tally_status run_all_to_all(tally_comm *c, int tag, const tally_gathered *senders,
                            const tally_passage *to, tally_gathered *from, bool *any);

#endif
