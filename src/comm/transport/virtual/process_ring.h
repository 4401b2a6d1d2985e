/* process_ring.h — the ring all-reduce of ranks that share processes; see house_ring.c. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_PROCESS_RING_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_PROCESS_RING_H

#include "tally/collective.h"

/* Whether some ranks of c share a process: the same answer on all. */
bool tally_process_ring_applies(const tally_comm *c);

/* Makes s, a ring with its comm, tag and `most`, go this way.  Both are local. */
tally_status tally_process_ring_open(tally_sum *s);
void tally_process_ring_close(tally_sum *s);

/* Of the ranks of a process only the first will read what comes of s, which is open: where s
 * goes this way, the vectors of the others stay as they are. */
void tally_process_ring_leader_only(tally_sum *s);

#endif
