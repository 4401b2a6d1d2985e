/* parts.c — which batches the tickets of asynchronous workers stand for, in block order.
 *
 * A ticket counts the run's progress, and sets the learning rate.  Its batch is the next one of some
 * part of the data, which is that of the worker until that part has finished the epoch: the worker's
 * host has those blocks.  Then the worker takes batches of the part that is furthest behind.  So each
 * batch is used once, at any speeds. */

#include "base/scalar.h"
#include "data/shards.h"
#include "train/server/store/serve.h"

#include <assert.h>

/* Other blocks must be prepared first, which is not worth saving this fraction of an epoch. */
enum { NEGLIGIBLE_DIVISOR = 64 };

bool tally_server_deals_parts(const server_job *job)
{
    return job->sampler && tally_sampler_order(job->sampler) &&
           !tally_sampler_is_partitioned(job->sampler) && !job->consistency->need;
}

tally_status tally_store_open_parts(tally_store *s)
{
    for (tally_client *p = s->clients; p < s->clients + s->count; p++)
        p->part_step = p->batches;
    s->returned =
        tally_arena_allocate(&s->arena, s->tickets.room + 1, sizeof *s->returned);
    return tally_arena_check(&s->arena, "the tickets of %d workers", s->count);
}

/* ---- the batches of lost workers ---- */

/* Removes the settled ones and that of `ticket`, which *found receives if it is there. */
static void remove_returned(tally_store *s, uint64_t ticket, tally_reply *found)
{
    size_t kept = 0;

    for (const tally_reply *r = s->returned; r < s->returned + s->returned_count; r++)
        if (r->ticket == ticket)
            *found = *r;
        else if (!tally_tickets_settled(&s->tickets, r->ticket))
            s->returned[kept++] = *r;
    s->returned_count = kept;
}

void tally_store_return_batches(tally_store *s, const tally_reply *assigned)
{
    remove_returned(s, assigned->ticket, &(tally_reply){0});
    if (!tally_tickets_settled(&s->tickets, assigned->ticket))
        s->returned[s->returned_count++] = *assigned;
}

/* ---- dealing ---- */

/* The owner of the part that p continues with; NULL if p should wait for the end of the run.  Under
 * a consistency model that holds workers back, the others might be waiting for p. */
static tally_client *choose_part(tally_store *s, tally_client *p, uint64_t steps)
{
    const uint64_t epoch = tally_sampler_steps(s->job->sampler);
    tally_client *last = p;

    for (tally_client *q = s->clients; q < s->clients + s->count; q++)
        if (q->part_step < last->part_step) last = q;
    const uint64_t end = tally_min((last->part_step / epoch + 1) * epoch, steps);

    if (p->part_step < end || last->part_step >= steps) return p;
    const double delay = (double)(end - last->part_step) * (double)(p->batches + 1) /
                         (double)(last->batches + 1); /* in steps of p */

    if (last->presence == LOST || delay > (double)epoch / NEGLIGIBLE_DIVISOR)
        return last;
    if (p->part_step < steps) return p;
    return s->consistency->may_start ? last : NULL;
}

bool tally_store_deal_part(tally_store *s, tally_client *p)
{
    const uint64_t steps = step_reporter_total(&s->reporter);

    if (tally_tickets_deal_again(&s->tickets, &p->turn)) {
        tally_reply earlier = {0};

        remove_returned(s, p->turn.first, &earlier);
        p->dealt_part = earlier.part;
        p->dealt_step = earlier.step;
        return true;
    }
    tally_client *owner = choose_part(s, p, steps);

    if (!owner) return false;
    const uint64_t left =
        owner->part_step < steps ? steps - owner->part_step : UINT64_MAX;

    if (!tally_tickets_deal(&s->tickets, tally_min(p->turn_length, left), &p->turn))
        return false;
    p->dealt_part = (uint16_t)(owner - s->clients);
    p->dealt_step = (uint32_t)owner->part_step;
    owner->part_step += p->turn.count;
    return true;
}

/* ---- checkpoints ---- */

static void take_back(const tally_store *s, const tally_reply *r, uint64_t *steps,
                      size_t count)
{
    if (r->part < count && !tally_tickets_settled(&s->tickets, r->ticket))
        steps[r->part] -= tally_min(r->batches, steps[r->part]);
}

void tally_store_list_part_steps(const tally_store *s, uint64_t *steps, size_t count)
{
    for (size_t m = 0; m < count; m++)
        steps[m] = s->clients[m].part_step;
    for (const tally_client *p = s->clients; p < s->clients + s->count; p++)
        for (int k = 0; k < p->pending && p->presence != LOST; k++)
            take_back(s, &tally_client_assignment(p, k)->reply, steps, count);
    for (size_t i = 0; i < s->returned_count; i++)
        take_back(s, &s->returned[i], steps, count);
}

void tally_store_divide_part_steps(tally_store *s, const uint64_t *steps, size_t count)
{
    const size_t parts = (size_t)s->count;

    assert(count > 0);
    for (size_t m = 0; m < parts; m++) {
        uint64_t sum = 0;

        for (size_t i = m * count; i < (m + 1) * count; i++)
            sum += steps[i / parts];
        s->clients[m].batches = sum / count;
    }
}
