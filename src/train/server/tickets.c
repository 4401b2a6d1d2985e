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
    if (t->next == t->end) return false;
    *turn = (tally_turn){t->next, tally_min(count, t->end - t->next)};
    t->next += turn->count;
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
