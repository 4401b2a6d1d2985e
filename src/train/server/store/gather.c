/* gather.c — synchronous updates, from the gradients of one step.
 *
 *     w <- optimizer(w, gain (g_0 + g_1 + ...)),   summed in the order of the parts */

#include "kernels/vector/arrays.h"
#include "model/score.h"
#include "train/server/store/serve.h"

#include <string.h>

bool tally_store_is_late(const tally_store *s, const tally_client *p)
{
    return tally_tickets_settled(&s->tickets, p->push.ticket) ||
           s->has[p->push.ticket % (uint64_t)s->count];
}

bool tally_store_has_part(const tally_store *s, const tally_client *p)
{
    return p->dealt <= tally_store_step(s) || s->tickets.again_count > 0;
}

/* Whether the step waits for spare workers in place of rejected pushes.  Several servers
 * may reject different pushes, and would wait for different workers. */
static bool replaces_rejected(const tally_store *s)
{
    return s->rejected > 0 && s->servers == 1 && s->consistency->need(s) < s->count;
}

/* Such a step may need every part, so those that no worker will push are dealt again. */
static void cover_all_parts(tally_store *s)
{
    const uint64_t step = tally_store_step(s);

    for (int m = 0; m < s->count; m++) {
        const tally_client *p = &s->clients[m];
        const uint64_t ticket = step * (uint64_t)s->count + (uint64_t)m;

        if (!s->has[m] &&
            (p->presence == LOST || (p->dealt > step && p->turn.first != ticket)))
            tally_tickets_give_back(&s->tickets, (tally_turn){ticket, 1});
    }
}

void tally_store_cover_for_lost(tally_store *s)
{
    int missing = s->consistency->need(s) - tally_store_present(s);
    uint64_t first = tally_store_step(s) * (uint64_t)s->count;

    if (s->tickets.settled == s->tickets.end) return;
    if (replaces_rejected(s)) cover_all_parts(s);
    for (int m = 0; m < s->count && missing > 0; m++) {
        if (s->clients[m].presence != LOST || s->has[m]) continue;
        tally_tickets_give_back(&s->tickets, (tally_turn){first + (uint64_t)m, 1});
        missing--;
    }
}

/* part[0] <- gain (((g_0 + g_1) + g_2) + ...) over the parts that are there. */
static tally_real *add_parts(tally_store *s, tally_real gain)
{
    int first = 0;

    while (!s->has[first])
        first++;
    tally_real *sum = s->part[first];
    for (int k = first + 1; k < s->count; k++)
        if (s->has[k]) tally_vector_add(1, s->part[k], s->slice.count, sum);
    if (gain > 1) tally_vector_scale(gain, sum, s->slice.count, sum);
    return sum;
}

static tally_status finish_step(tally_store *s)
{
    uint64_t step = tally_store_step(s);
    tally_score *score = &s->scores[step % SCORES_KEPT];

    for (int k = 0; k < s->count; k++)
        if (s->has[k]) tally_score_add(score, &s->part_score[k]);
    TALLY_TRY(tally_store_update(
        s, add_parts(s, (tally_real)s->count / (tally_real)s->consistency->need(s))));
    tally_store_average_buffers(s);
    for (int k = 0; k < s->count; k++) {
        tally_tickets_settle(&s->tickets,
                             (tally_turn){step * (uint64_t)s->count + (uint64_t)k, 1});
        s->has[k] = false;
    }
    s->have = s->rejected = 0;
    tally_store_cover_for_lost(s);
    return TALLY_OK;
}

static tally_status keep(tally_store *s, tally_client *p)
{
    uint64_t part = p->push.ticket % (uint64_t)s->count;
    tally_real *mine = p->inbox;

    if (p->near) {
        tally_vector_copy(p->inbox, s->slice.count, s->part[part]);
    } else {
        p->inbox = s->part[part];
        s->part[part] = mine;
    }
    s->part_score[part] = p->push.score;
    s->has[part] = true;
    s->have++;
    const int counted = replaces_rejected(s) ? s->have - s->rejected : s->have;

    if (counted >= s->consistency->need(s) || s->have == s->count)
        return finish_step(s);
    if (replaces_rejected(s)) cover_all_parts(s);
    return TALLY_OK;
}

tally_status tally_store_gather(tally_store *s, tally_client *p)
{
    tally_server_stats_count(s->tale, p->tale, s->version - p->push.version);
    tally_store_gather_buffers(s, p, p->push.ticket % (uint64_t)s->count);
    return keep(s, p);
}

tally_status tally_store_gather_nothing(tally_store *s, tally_client *p)
{
    if (tally_store_is_late(s, p)) return TALLY_OK;
    memset(p->inbox, 0, s->slice.count * sizeof *p->inbox);
    p->push.score = (tally_score){0};
    s->rejected++;
    return keep(s, p);
}
