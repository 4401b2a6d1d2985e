/* relay.h — an all-gather in which each block crosses a slow link once.
 *
 * The ranks form groups: their sites, or else their nodes.  A rank sends its block to the
 * others of its group, and to one rank of each other group, the relay, which forwards it to
 * the rest of that group.  It only moves data, so it changes no result. */

#ifndef TALLY_COMM_COLLECTIVE_RELAY_H
#define TALLY_COMM_COLLECTIVE_RELAY_H

#include "tally/collective.h"

#include "comm/collective/route/pairwise.h"
#include "comm/nodes.h"

/* Requests of an all-gather, for each rank.  Request r receives the block of rank r. */
enum { TALLY_RELAY_REQUESTS = 4 };

typedef struct tally_relay {
    const tally_nodes *groups; /* NULL: every block goes directly */
    tally_task *task; /* has the comm, the tag and the requests; not in_order */
    const void *const *blocks; /* of each rank */
    int next;    /* the first rank whose block may remain to be forwarded */
    size_t used; /* requests */
} tally_relay;

/* The groups for blocks of so many bytes, or NULL if relays save no time.  Local. */
const tally_nodes *tally_relay_groups(const tally_comm *c, size_t bytes,
                                      size_t buckets);

/* Sends blocks[rank], and receives the others into blocks[r].  bytes[r]: the length of this
 * rank's block, or the capacity for that of another; 0 on all ranks if there is none. */
tally_status tally_relay_start(tally_relay *relay, const void *const *blocks,
                               const size_t *bytes);

/* Forwards what has arrived.  *receiving, *sending: whether such messages remain. */
tally_status tally_relay_advance(tally_relay *relay, bool *receiving, bool *sending);

/* Whether rank `from` sends the block of `origin` to rank `to`.  groups may be NULL. */
bool tally_relay_sends(const tally_nodes *groups, int origin, int from, int to);

/* tally_alltoall_open within a group; its arrays then have an entry for each member.  relays: NULL,
 * unless all ranks are members and a rank sends the same message to each. */
tally_status tally_alltoall_open_among(tally_alltoall *a, tally_comm *c,
                                       tally_group group, int tag, size_t max_bytes,
                                       const tally_nodes *relays);

/* pairwise_plan, for messages of about so many bytes. */
void tally_alltoall_plan(tally_alltoall *a, size_t bytes, bool is_all_gather);

/* Whether ranks also send the messages of others. */
bool tally_alltoall_forwards(const tally_alltoall *a);

/* Whether this rank sends the message of `origin` to `to`, if each has one message for all. */
bool tally_alltoall_sends(const tally_alltoall *a, int origin, int to);

/* Lets long results return through neighbors.  Only tally_sharded_tell_open then knows the messages, of s->most
 * units.  Local; on all members. */
void tally_sharded_allow_forwarding(tally_sharded *s);
void tally_sharded_tell_open(const tally_sharded *s, tally_teller tell, void *context);

#endif
