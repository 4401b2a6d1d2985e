/* blocking.h — what the blocking collectives offer beyond tally/collective.h. */

#ifndef TALLY_COMM_COLLECTIVE_BLOCKING_H
#define TALLY_COMM_COLLECTIVE_BLOCKING_H

#include "tally/collective.h"

#include "comm/collective/route/route.h"

/* Follows a route among all ranks of c, with messages of this tag.  Collective.  A caller that
 * reserves the workspace first can agree on a lack of memory.  A broadcast needs none. */
tally_status tally_route_reserve(const route *r, route_workspace *workspace);
tally_status tally_route_run(tally_comm *c, route r, int tag,
                             route_workspace *workspace);

/* comm_gather_all into a new array, after the ranks have agreed that each has the memory
 * for it.  `all` is the address of its pointer, which the caller frees, also after a
 * failure.  Collective. */
tally_status tally_gather_new(tally_comm *c, const void *mine, size_t n, void *all);

/* tally_isend or tally_irecv, and the wait for it. */
tally_status tally_send(tally_comm *c, int to, int tag, const void *p, size_t n);
tally_status tally_receive(tally_comm *c, int from, int tag, void *p, size_t n);

#endif
