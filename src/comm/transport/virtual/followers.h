/* followers.h — lets the first rank of a process, the leader, sum for all its ranks.
 *
 * A follower exposes its vector by posting a receive into it, which the leader completes with
 * an empty message.  The leader accesses the vector only under the process lock and while
 * that receive is posted, so a failing rank can cancel it like any other receive. */

#ifndef TALLY_COMM_TRANSPORT_VIRTUAL_FOLLOWERS_H
#define TALLY_COMM_TRANSPORT_VIRTUAL_FOLLOWERS_H

#include "tally/collective.h"

/* The `advance` of a follower's sum. */
tally_status tally_follower_advance(tally_sum *s);

/* Counts the ranks of the process that have started the sum, in order, as far as it can
 * without waiting.  *joined starts at 0; r is the request for the next one. */
tally_status tally_followers_await(tally_sum *s, int *joined, tally_request *r);

/* Takes the process lock, unless it fails.  vectors <- that of each rank of the process. */
tally_status tally_followers_lock(tally_sum *s, tally_real **vectors);
void tally_followers_unlock(const tally_sum *s);

/* Ends the sum of every follower. */
tally_status tally_followers_release(tally_sum *s);

#endif
