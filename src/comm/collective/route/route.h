/* route.h — the messages of a broadcast, an all-gather or a reduction of any type, round by round.
 *
 * The blocking collectives (blocking.c) and the process groups follow the same routes, and differ
 * in how they send a message.  All functions are local. */

#ifndef TALLY_COMM_COLLECTIVE_ROUTE_ROUTE_H
#define TALLY_COMM_COLLECTIVE_ROUTE_ROUTE_H

#include "tally/process_group.h"

#include "comm/nodes.h"

/* Starts a message.  Those between two members must be matched in the order of their starts. */
typedef void route_post(void *context, bool sends, int member, tally_pg_buffer buffer);

typedef struct route {
    tally_pg_call call;
    int size, me; /* members of the group; which one this rank is */
    /* The vector of a call that works in place, or the output of a reduce-scatter. */
    tally_pg_buffer buffer;
    /* For each member: the inputs of a reduce-scatter, or the outputs of an all-gather, of which
     * this rank's is filled.  NULL: `buffer` is divided. */
    const tally_pg_buffer *blocks;
    const tally_nodes *hosts; /* of the members; NULL: one level */
    bool is_direct;           /* one hop between hosts, at the cost of more bytes */

    route_post *post;
    void *context;
    char *workspace;
    int round;           /* the next one */
    const void *partial; /* this host's, of the block that this rank completes */
} route;

/* It only grows: fresh pages would cost more than a reduction.  The owner frees `at`. */
typedef struct route_workspace {
    char *at;
    size_t bytes;
} route_workspace;

tally_status route_workspace_reserve(route_workspace *w, size_t bytes);
size_t route_workspace_bytes(const route *r);

/* Whether to set `hosts`.  This decides the order of a reduction, and so ignores the links. */
bool route_needs_two_levels(const route *r);

/* Whether to set `is_direct`, which changes no result.  net: that of the members. */
bool route_prefers_direct(const route *r, tally_network net);

enum { ROUTE_MESSAGES = 4 }; /* of a round at most, for each member */

/* Posts a round, once the messages of the last have finished.  Returns false when the call is complete. */
bool route_next_round(route *r);

#endif
