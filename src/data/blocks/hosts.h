/* hosts.h — what hosts with their own files (--shards local) tell each other about them.
 *
 * The summaries of units stay on their host.  A source merges them, removes what describes a
 * single row or file, and exchanges the result through these functions.  The manual lists all that
 * is sent, in docs/SECURITY.md. */

#ifndef TALLY_DATA_BLOCKS_HOSTS_H
#define TALLY_DATA_BLOCKS_HOSTS_H

#include "data/blocks/group.h"

/* The mean and the variance of fewer values come close to the values themselves. */
enum { TALLY_FEW_VALUES = 10 };

/* Whether this thread's group has several hosts, each with its own files. */
bool tally_hosts_are_private(void);

/* This rank's place in the result of tally_hosts_gather. */
size_t tally_hosts_own(void);

/* all->of[h] <- the message of host h, whose ranks all give the same one.  If the hosts are not
 * private, there is only the caller's.  Returns `earlier` if that is a failure, and then
 * TALLY_ABORTED on the other hosts. */
tally_status tally_hosts_gather(const char *topic, tally_status earlier,
                                const tally_strbuf *own, tally_gathered *all);

/* Each host in turn continues a state, such as a chained hash, and all get the last one. */
tally_status tally_hosts_in_turn(const char *topic, void *state, size_t bytes,
                                 void (*advance)(const void *context, void *state),
                                 const void *context);

/* Error messages name files and quote cells.  This replaces the thread's message by one that may be
 * sent, and keeps the original in a file of the cache folder.  Returns status. */
tally_status tally_hosts_withhold_error(tally_status status);

#endif
