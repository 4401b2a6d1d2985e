/* plan.h — the messages and additions of one member in a butterfly all-reduce.
 *
 * Every shape adds along the tree of members.h.  A group keeps one partial sum, a term, for
 * each largest subtree that lies inside it: one if its size and position are multiples of the
 * same power of two, and else a few.  The bits of the result thus do not depend on the shape.
 *
 * A segment goes through stages: the levels, then the all-gathers of the sharding levels
 * in reverse.  A stage sends and receives its messages, and then adds. */

#ifndef TALLY_COMM_COLLECTIVE_BUTTERFLY_PLAN_H
#define TALLY_COMM_COLLECTIVE_BUTTERFLY_PLAN_H

#include "comm/collective/butterfly/members.h"
#include "comm/collective/butterfly/shape.h"

/* A share of n values: those from n index / count up to n (index + 1) / count; none if count is 0. */
typedef struct butterfly_share {
    int index, count;
} butterfly_share;

typedef struct butterfly_peer {
    int rank;
    butterfly_share share; /* a receiver's after the level, a sender's before it */
    int row, terms;        /* a sender's terms among the inputs of the level */
} butterfly_peer;

/* Adds terms, which are taken from left to right onto a stack. */
typedef struct butterfly_additions {
    int inputs, outputs;
    unsigned char *after; /* for each input: additions of the top two that follow it */
} butterfly_additions;

typedef struct butterfly_level {
    butterfly_share before, after;
    butterfly_additions additions;
    int own_row, own_terms;
    /* nested: after lies within before, so the own terms are read where they are. */
    bool nested;
    butterfly_peer *receivers, *senders;
    int receiver_count, sender_count;
} butterfly_level;

typedef struct butterfly_plan {
    tally_arena arena;
    butterfly_shape shape;
    int first_rank;             /* the one of the member that sends */
    butterfly_additions leaves; /* of the member's own ranks */
    butterfly_level *levels;
    int stages;
    size_t max_messages; /* of a stage */
} butterfly_plan;

/* The plan of the member that has `rank`.  Local. */
tally_status butterfly_plan_open(butterfly_plan *p, const tally_comm *c, int rank,
                                 const butterfly_shape *shape);
void butterfly_plan_close(butterfly_plan *p);

/* The segments under way have a slot each.  In a turn, each slot carries out one stage. */
typedef struct butterfly_move {
    int stage;
    tally_span segment; /* empty: the slot is idle */
} butterfly_move;

/* For a vector of n values. */
size_t butterfly_count_slots(const butterfly_plan *p, size_t n);
size_t butterfly_count_turns(const butterfly_plan *p, size_t n);
butterfly_move butterfly_move_at(const butterfly_plan *p, size_t n, size_t turn,
                                 size_t slot);

#endif
