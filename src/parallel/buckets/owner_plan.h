/* owner_plan.h — cuts the tensors into parts, and gives each an owner and a round.
 *
 * The owners do not depend on the placement of the ranks, so a resumed rank has the momentum of its
 * matrices. */

#ifndef TALLY_PARALLEL_BUCKETS_OWNER_PLAN_H
#define TALLY_PARALLEL_BUCKETS_OWNER_PLAN_H

#include "base/allocation.h"
#include "parallel/buckets/owner_exchange.h"

enum { OWNER_UP, OWNER_DOWN }; /* to an owner, and back */

/* A matrix, or a slice of another tensor. */
typedef struct owner_part {
    tally_span span;
    const tally_span *matrix; /* in owner_work; NULL: it is none */
    int owner;
    /* For each direction: the index of its transfer, and its place in the owner's message. */
    size_t transfer[2], offset[2];
} owner_part;

typedef struct owner_plan {
    owner_work work;
    owner_part *parts; /* ascending */
    size_t part_count;
    size_t transfer_count; /* the buckets, then the rounds */
} owner_plan;

/* spreads: neighboring ranks may share a link.  The parts are in the arena, without offsets.  Local. */
tally_status owner_plan_make(owner_plan *o, const tally_exchange *x, owner_work work,
                             bool spreads, tally_arena *arena);

#endif
