/* butterfly.h — a tally_sum that runs a butterfly all-reduce (shape.h). */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_BUTTERFLY_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_BUTTERFLY_H

#include "tally/collective.h"

#include "comm/collective/butterfly/shape.h"

/* s has its comm, tag and `most`.  earlier: NULL, or an open butterfly whose workspace s
 * shares; they then take turns, in the order of their starts.  Local. */
tally_status butterfly_open(tally_sum *s, const butterfly_shape *shape,
                            const tally_sum *earlier);
void butterfly_close(tally_sum *s);

/* Of the ranks that share a process, only the first reads the result. */
void butterfly_leader_only(tally_sum *s);

/* The messages that this rank sends to sum n values. */
void butterfly_tell(const tally_sum *s, size_t n, tally_teller tell, void *context);

/* The messages that any rank sends, in the shape that a sum of n values would choose by
 * itself. */
void butterfly_tell_default(const tally_comm *c, int rank, size_t n, tally_teller tell,
                            void *context);

#endif
