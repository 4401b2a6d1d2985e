/* tickets.c — which batches of rows are still to be done.
 *
 * One bit per ticket says exactly which are settled, whatever the order: a gradient of
 * a worker that was thought lost may come after another worker has done its rows. */

#include "train/server/tickets.h"

#include "base/scalar.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

tally_status tally_tickets_open(tally_tickets *t, uint64_t first, uint64_t end,
                                size_t room)
{
    *t = (tally_tickets){
        .first = first, .end = end, .next = first, .settled = first, .room = room};
    t->done = calloc((size_t)((end - first) / 64 + 1), sizeof *t->done);
    t->again = calloc(room + 1, sizeof *t->again);
    if (!t->done || !t->again)
        return TALLY_FAIL(MEMORY, "no memory for %llu batches",
                          (unsigned long long)(end - first));
    return TALLY_OK;
}

void tally_tickets_close(tally_tickets *t)
{
    free(t->done);
    free(t->again);
    *t = (tally_tickets){0};
}

bool tally_tickets_has(const tally_tickets *t, tally_turn turn)
{
    return turn.first >= t->first && turn.first < t->end && turn.count > 0 &&
           turn.count <= t->end - turn.first;
}

bool tally_tickets_settled(const tally_tickets *t, uint64_t ticket)
{
    uint64_t i = ticket - t->first;

    return (t->done[i / 64] >> i % 64 & 1) != 0;
}

/* Forgets what was settled since it was given back. */
static void tidy(tally_tickets *t)
{
    size_t kept = 0;

    for (size_t i = 0; i < t->again_count; i++)
        if (!tally_tickets_settled(t, t->again[i].first))
            t->again[kept++] = t->again[i];
    t->again_count = kept;
}

bool tally_tickets_deal_again(tally_tickets *t, tally_turn *turn)
{
    tidy(t);
    if (t->again_count == 0) return false;
    *turn = t->again[0];
    t->again_count--;
    memmove(t->again, t->again + 1, t->again_count * sizeof *t->again);
    return true;
}

bool tally_tickets_deal(tally_tickets *t, uint64_t count, tally_turn *turn)
{
    if (tally_tickets_deal_again(t, turn)) return true;
    while (t->next < t->end && tally_tickets_settled(t, t->next))
        t->next++; /* before a resume */
    if (t->next == t->end) return false;
    *turn = (tally_turn){t->next, 0};
    for (;
         turn->count < count && t->next < t->end && !tally_tickets_settled(t, t->next);
         t->next++)
        turn->count++;
    return true;
}

void tally_tickets_give_back(tally_tickets *t, tally_turn turn)
{
    tidy(t);
    if (tally_tickets_settled(t, turn.first)) return;
    for (size_t i = 0; i < t->again_count; i++)
        if (t->again[i].first == turn.first) return;
    assert(t->again_count < t->room);
    t->again[t->again_count++] = turn;
}

bool tally_tickets_settle(tally_tickets *t, tally_turn turn)
{
    if (tally_tickets_settled(t, turn.first)) return false;
    for (uint64_t i = turn.first - t->first, n = turn.count; n > 0; i++, n--)
        t->done[i / 64] |= (uint64_t)1 << i % 64, t->settled++;
    return true;
}

/* ---- the tickets that remain at a checkpoint ---- */

void ticket_set_reset(ticket_set *set, uint64_t tail)
{
    set->tail = tail;
    set->count = 0;
}

void ticket_set_add(ticket_set *set, tally_turn turn)
{
    if (turn.first >= set->tail) return;
    for (tally_turn *r = set->ranges; r < set->ranges + set->count; r++) {
        if (turn.first < r->first || turn.first > r->first + r->count) continue;
        r->count = tally_max(r->count, turn.first + turn.count - r->first);
        return;
    }
    if (set->count < TICKET_RANGES_MAX)
        set->ranges[set->count++] = turn;
    else
        set->tail = turn.first;
}

void ticket_set_merge(ticket_set *set, const ticket_set *other)
{
    set->tail = tally_min(set->tail, other->tail);
    for (size_t k = 0; k < other->count; k++)
        ticket_set_add(set, other->ranges[k]);
}

void ticket_set_repartition(ticket_set *set, uint64_t before, uint64_t parts)
{
    set->tail = set->tail / before * parts;
    for (tally_turn *r = set->ranges; r < set->ranges + set->count; r++) {
        const uint64_t first = r->first / before,
                       end = tally_divide_up(r->first + r->count, before);

        *r = (tally_turn){first * parts, (end - first) * parts};
    }
}

void tally_tickets_remaining(const tally_tickets *t, ticket_set *set)
{
    uint64_t ticket = t->first, found = t->first;

    ticket_set_reset(set, t->end);
    while (t->done[(ticket - t->first) / 64] == UINT64_MAX)
        found = ticket += 64;
    for (; found < t->settled; ticket++) {
        if (tally_tickets_settled(t, ticket))
            found++;
        else
            ticket_set_add(set, (tally_turn){ticket, 1});
    }
    set->tail = tally_min(set->tail, ticket);
}

static bool contains(const ticket_set *set, uint64_t ticket)
{
    for (const tally_turn *r = set->ranges; r < set->ranges + set->count; r++)
        if (ticket >= r->first && ticket - r->first < r->count) return true;
    return ticket >= set->tail;
}

tally_status tally_tickets_restore(tally_tickets *t, const ticket_set *remaining)
{
    const uint64_t end = t->end, tail = tally_min(remaining->tail, end);
    const size_t capacity = t->room;
    uint64_t first = tally_min(tail, end - 1);

    for (size_t k = 0; k < remaining->count; k++)
        first = tally_min(first, remaining->ranges[k].first);
    tally_tickets_close(t);
    TALLY_TRY(tally_tickets_open(t, first, end, capacity));
    for (uint64_t ticket = first + 1; ticket < tail; ticket++)
        if (!contains(remaining, ticket))
            tally_tickets_settle(t, (tally_turn){ticket, 1});
    return TALLY_OK;
}
