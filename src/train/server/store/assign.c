/* assign.c — assigns batches to workers, and takes back those of a lost worker. */

#include "train/server/store/serve.h"

bool tally_store_deal(tally_store *s, tally_client *p)
{
    uint64_t step = tally_store_step(s);
    bool others_deal = s->index > 0;

    if (s->tickets.settled == s->tickets.end) return others_deal;
    if (!others_deal && tally_server_deals_parts(s->job))
        return tally_store_deal_part(s, p);
    if (!s->consistency->need)
        return others_deal || tally_tickets_deal(&s->tickets, p->turn_length, &p->turn);
    if (p->dealt > step) return tally_tickets_deal_again(&s->tickets, &p->turn);
    p->turn.first = step * (uint64_t)s->count + (uint64_t)(p - s->clients);
    p->dealt = step + 1;
    return true;
}

void tally_store_lose(tally_store *s, tally_client *p)
{
    p->presence = LOST;
    p->tale->lost = true;
    s->tale->lost++;
    for (int k = 0; k < p->pending && tally_store_coordinates(s); k++) {
        const tally_reply *assigned = &tally_client_assignment(p, k)->reply;

        tally_tickets_give_back(&s->tickets, tally_reply_turn(assigned));
        if (tally_server_deals_parts(s->job)) tally_store_return_batches(s, assigned);
    }
    if (s->consistency->need) tally_store_cover_for_lost(s);
}

/* It goes on with the tickets that it holds; its clock must not hold the others up. */
void tally_store_welcome(tally_store *s, tally_client *p)
{
    uint64_t slowest = tally_store_slowest(s);

    p->presence = p->pending ? WORKING : PARKED;
    p->tale->lost = false;
    s->tale->lost--;
    s->tale->returned++;
    if (p->clock < slowest) p->clock = slowest;
    p->dealt = tally_store_step(s) + 1;
}
