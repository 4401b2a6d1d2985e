/* push.c — one complete push on a server, from validation to the reply.
 *
 *     decode     a compressed push                                     receive.c
 *     validate   a malformed or non-finite push is rejected            faults.c
 *     record     its place in the order of arrival                     arrivals.c
 *     update     the consistency model applies it, or keeps it         consistency/
 *     release    the reply that it answers
 *     reply      to every worker that may now continue                 replies.c */

#include "comm/transport/sim/sim.h"
#include "train/server/store/serve.h"

/* The ring grows once, from a single assignment.  The request counts even if the push is
 * refused, because other servers may accept it. */
static tally_status record(tally_store *s, tally_client *p, uint32_t in_flight)
{
    tally_arrival event = {TALLY_PUSHED, (int)(p - s->clients)};

    if (p->in_flight == 1 && in_flight > 1 && in_flight <= (uint32_t)p->capacity)
        p->in_flight = event.in_flight = (int)in_flight;
    return tally_arrivals_note(&s->arrivals, event);
}

/* The update may write the next reply into the memory of the previous one.  That has been
 * answered, so its sends do not block. */
static tally_status finish_round_trip(tally_store *s, tally_client *p)
{
    tally_assignment *answered = tally_client_assignment(p, 0);

    for (int k = 0; k < SENDS; k++)
        TALLY_TRY(tally_wait(s->job->comm, &answered->sends[k], NULL));
    p->presence = p->pending > 1 ? WORKING : WAITING;
    p->ready = p->keeps_buffers = false;
    s->changed = true;
    p->clock++;
    /* The push of a lost worker may have been counted before it arrived. */
    if (++p->received > p->taken) p->taken = p->received;
    return TALLY_OK;
}

static tally_status arrive(tally_store *s, tally_client *p)
{
    if (!s->job->options->program) return s->consistency->arrive(s, p);
    if (p->push.score.count == 0) {
        tally_tickets_settle(&s->tickets, tally_push_turn(&p->push));
        return TALLY_OK;
    }
    s->rate_sum += p->push.rate;
    s->rate_count++;
    return s->consistency->arrive(s, p);
}

static tally_status update(tally_store *s, tally_client *p)
{
    s->in_vain = 0;
    p->tale->computing = p->push.computing;
    p->tale->starved = p->push.starved;
    p->tale->waiting = p->push.waiting;
    p->tale->speed += (double)p->push.score.count;
    if (!tally_store_coordinates(s)) p->turn = tally_push_turn(&p->push);
    if (!tally_store_is_late(s, p)) return arrive(s, p);
    s->tale->dropped++;
    p->tale->dropped++;
    return TALLY_OK;
}

static tally_status release(tally_store *s, tally_client *p)
{
    p->last[(p->received - 1) % IN_FLIGHT_MAX] = tally_push_turn(&p->push);
    p->batches += p->push.batches;
    p->oldest = (p->oldest + 1) % p->in_flight;
    return --p->pending > 0 ? tally_store_expect_push(s, p) : TALLY_OK;
}

tally_status tally_store_take_push(tally_store *s, tally_client *p, uint32_t in_flight)
{
    tally_spend(s->job->comm, sim_charges_of(s->job->comm).service);
    TALLY_TRY(tally_store_decode_push(s, p));
    const char *fault = tally_store_find_fault(s, p);

    TALLY_TRY(record(s, p, in_flight));
    TALLY_TRY(finish_round_trip(s, p));
    fair_share_count(s, p, !fault);
    if (!(s->divergence[0] && tally_store_coordinates(s)))
        TALLY_TRY(tally_store_note_divergence(s, fault ? tally_store_refuse(s, p, fault)
                                                       : update(s, p)));
    TALLY_TRY(release(s, p));
    return tally_store_answer(s);
}
