/* tickets.h — which batches of rows are still to be done.
 *
 * Ticket k is part k % parts of step k / parts.  Each counts once: it is dealt, perhaps
 * again when its worker is lost, and settled by the first gradient that comes of it. */

#ifndef TALLY_TRAINER_SERVER_TICKETS_H
#define TALLY_TRAINER_SERVER_TICKETS_H

#include "tally/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The tickets of one push. */
typedef struct tally_turn {
    uint64_t first, count;
} tally_turn;

typedef struct tally_tickets {
    uint64_t first, end; /* tickets [first, end) */
    uint64_t next;       /* the lowest that was never dealt */
    uint64_t settled;    /* first + how many are settled: end once all are */
    uint64_t *done;      /* owned: one bit a ticket */
    tally_turn *again;   /* owned: given back, not dealt again yet */
    size_t again_count, room;
} tally_tickets;

/* room: how many turns may be given back at a time.
 * Returns TALLY_MEMORY. */
tally_status tally_tickets_open(tally_tickets *t, uint64_t first, uint64_t end,
                                size_t room);
void tally_tickets_close(tally_tickets *t);

/* Deals a turn that was given back, or else up to `count` tickets.  False: none is left to deal. */
bool tally_tickets_deal(tally_tickets *t, uint64_t count, tally_turn *turn);

/* Deals one of the turns given back alone. */
bool tally_tickets_deal_again(tally_tickets *t, tally_turn *turn);

/* Its worker is lost: to be dealt again, unless it is settled. */
void tally_tickets_give_back(tally_tickets *t, tally_turn turn);

bool tally_tickets_has(const tally_tickets *t, tally_turn turn);

/* The rest is for tickets that it has. */
bool tally_tickets_settled(const tally_tickets *t, uint64_t ticket);

/* Settles a turn.  False: it was settled before. */
bool tally_tickets_settle(tally_tickets *t, tally_turn turn);

/* ---- the tickets that remain at a checkpoint ---- */

enum { TICKET_RANGES_MAX = 256 };

/* Some ranges, and all tickets from `tail` on.  A full set lowers its tail, and so loses none. */
typedef struct ticket_set {
    uint64_t tail, count;
    tally_turn ranges[TICKET_RANGES_MAX];
} ticket_set;

void ticket_set_reset(ticket_set *set, uint64_t tail);
void ticket_set_add(ticket_set *set, tally_turn turn);
void ticket_set_merge(ticket_set *set, const ticket_set *other);

/* For steps of `parts` tickets instead of `before`: all of each step of which the set has any. */
void ticket_set_repartition(ticket_set *set, uint64_t before, uint64_t parts);

void tally_tickets_remaining(const tally_tickets *t, ticket_set *set);

/* Settles all other tickets of a newly opened t, but leaves at least one. */
tally_status tally_tickets_restore(tally_tickets *t, const ticket_set *remaining);

#endif
