/* pairwise.h — a block from each member of a group to each other, in an order that suits switches.
 *
 * The caller's task owns the requests.  The order changes no result. */

#ifndef TALLY_COMM_COLLECTIVE_ROUTE_PAIRWISE_H
#define TALLY_COMM_COLLECTIVE_ROUTE_PAIRWISE_H

#include "tally/collective.h"

/* 0 bytes, at both ends: there is no message. */
typedef struct pairwise_block {
    const void *at;
    size_t bytes;
} pairwise_block;

/* The block for a member, or the buffer for the block of a member. */
typedef pairwise_block pairwise_block_of(const tally_task *task, bool sends,
                                         int member);

typedef struct pairwise {
    tally_task *task; /* a public struct may move while idle, so its start sets this */
    tally_group group;
    int tag;
    /* Two for each member.  Request q receives the block of member q. */
    tally_request *requests;
    pairwise_block_of *block_of;
    /* If blocks may be shorter than their buffers: the capacities that block_of returns, which become the lengths. */
    size_t *lengths;

    int window;         /* steps in flight; 0: all */
    int splits;         /* a block is so many chunks, and the rest */
    size_t chunk;       /* bytes */
    bool forwards;      /* an all-gather through neighbors */
    int sent, received; /* steps */
    bool has_arrivals;
    struct pairwise *next; /* in the queue of the communicator */
} pairwise;

/* Optional, for blocks of about equal bytes: limits those in flight.  is_all_gather: a member has one block for
 * all.  With a window, the task must not be `in_order`.  Local; all members pass the same values. */
void pairwise_plan(pairwise *p, size_t bytes, bool is_all_gather);

/* Begins a transfer by posting receives. */
tally_status pairwise_receive(pairwise *p);

/* After that, from the task's advance: sends what is due.  *receiving, *sending: whether messages remain. */
tally_status pairwise_advance(pairwise *p, bool *receiving, bool *sending);

/* Drops the task of these transfers, which may be zeroed. */
void pairwise_drop(tally_task *task, pairwise *transfers, int count);

/* Whether `from` sends the block of `origin` to `to` in an all-gather. */
bool pairwise_sends(const pairwise *p, int origin, int from, int to);

static inline int tally_group_rank(const tally_group *g, int member)
{
    return g->ranks ? g->ranks[member] : member;
}

#endif
