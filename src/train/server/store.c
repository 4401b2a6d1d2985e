/* store.c — what a server does with gradients: its slice of the weights, and the rule.
 *
 *     alone      tau = version - version that g was taken at
 *                g <- g brought forward by tau updates           compensate.c
 *                w <- rule(w, g) at the present rate s(tau)      staleness.c
 *                version + 1
 *     gathered   w <- rule(w, gain (g_0 + g_1 + ...)), in the order of the parts
 *
 * A push moves its slice as a whole or not at all.  Memory besides the weights and the
 * rule's state: two vectors of the slice per worker, what it pushes and what it was
 * sent; one more for each further batch in flight, or when gradients are gathered.  Work per push: that of the rule, one
 * look for values that are not finite, one copy of the slice. */

#include "base/scalar.h"
#include "base/status.h"
#include "model/score.h"
#include "train/server/worker/local.h"

#include <math.h>
#include <string.h>

enum { BLOCK = 8192 }; /* values; a multiple of 64 */

static uint64_t parts_of(const tally_store *s)
{
    return (uint64_t)s->count;
}

uint64_t tally_store_step(const tally_store *s)
{
    return s->tickets.settled / parts_of(s);
}

uint64_t tally_store_slowest(const tally_store *s)
{
    uint64_t slowest = UINT64_MAX;

    for (int m = 0; m < s->count; m++) {
        const tally_client *p = &s->clients[m];

        if (p->presence != LOST && p->clock < slowest) slowest = p->clock;
    }
    return slowest == UINT64_MAX ? 0 : slowest;
}

double tally_store_now(const tally_store *s)
{
    return tally_now(s->job->comm);
}

void tally_store_warn(const tally_store *s, const char *sentence)
{
    const tally_observer *o = s->job->observer;

    if (o->warned) o->warned(o->context, sentence);
}

bool tally_store_coordinates(const tally_store *s)
{
    return s->index == 0;
}

bool tally_store_all_settled(const tally_store *s)
{
    return s->tickets.settled == s->tickets.end;
}

bool tally_store_ended_early(const tally_store *s)
{
    return step_reporter_total(&s->reporter) * parts_of(s) < s->tickets.end;
}

bool tally_store_anyone_works(const tally_store *s)
{
    for (int m = 0; m < s->count; m++)
        if (s->clients[m].presence == WORKING) return true;
    return false;
}

/* ---- moving the weights ---- */

static double rate_now(const tally_store *s)
{
    uint64_t last = step_reporter_total(&s->reporter) - 1;

    return tally_schedule_rate(s->job->schedule, tally_min(tally_store_step(s), last));
}

/* Block by block, so that the weights are copied while they are in the cache.  g and
 * copy: of the slice; copy: NULL or where the weights go. */
static tally_status move(tally_store *s, tally_step t, tally_real *g, tally_real *copy)
{
    const tally_learner *l = s->job->learner;
    size_t most = l->rule->ops->whole ? s->slice.count : BLOCK;
    double norm;

    t.number = s->version + 1;
    if (l->clip->ops && tally_clip_scope_of(l->clip) == TALLY_CLIP_AGREED)
        TALLY_TRY(l->clip->ops->bound(l->clip, g, s->slice.count, &norm));
    for (size_t done = 0; done < s->slice.count; done += most) {
        size_t left = s->slice.count - done;
        tally_span block = {s->slice.first + done, left < most ? left : most};

        TALLY_TRY(tally_rule_apply(l->rule, &t, block, s->live,
                                   (tally_view){.values = g - s->slice.first},
                                   s->room));
        if (copy)
            memcpy(copy + done, s->live + block.first, block.count * sizeof *copy);
    }
    tally_learner_prox(l, &t, s->live, s->room);
    return TALLY_OK;
}

tally_status tally_store_update(tally_store *s, tally_real *g)
{
    TALLY_TRY(move(s, (tally_step){.rate = rate_now(s)}, g, NULL));
    s->version++;
    return TALLY_OK;
}

static bool is_late(const tally_store *s, const tally_client *p)
{
    return tally_tickets_settled(&s->tickets, p->push.ticket) ||
           s->has[p->push.ticket % parts_of(s)];
}

tally_status tally_store_arrive(tally_store *s, tally_client *p)
{
    if (!is_late(s, p)) return s->consistency->arrive(s, p);
    s->tale->dropped++;
    p->tale->dropped++;
    return TALLY_OK;
}

/* The loss of a turn, in equal shares to the steps that it ends. */
void tally_store_count(tally_store *s, tally_client *p)
{
    uint64_t first = tally_store_step(s);
    const tally_score *score = &p->push.score;

    tally_server_stats_count(s->tale, p->tale, s->version - p->push.version);
    tally_store_move_buffers(s, p);
    tally_tickets_settle(&s->tickets, p->push.ticket);
    uint64_t ended = tally_store_step(s) - first;
    uint64_t n = ended < 1 ? 1 : ended < SCORES_KEPT / 2 ? ended : SCORES_KEPT / 2;
    for (uint64_t k = 0; k < n; k++) {
        tally_score share = {.loss_sum = score->loss_sum / (double)n,
                             .correct = score->correct / n + (k < score->correct % n),
                             .count = score->count / n + (k < score->count % n)};

        tally_score_add(&s->scores[(first + k) % SCORES_KEPT], &share);
    }
}

/* Whether what a push leaves is what its reply will hold. */
static bool copies(const tally_store *s, const tally_client *p)
{
    const tally_learner *l = s->job->learner;

    return tally_reply_pulls(s->job, p->replies) && !l->rule->ops->place &&
           !l->prox->ops && !s->coding.coded;
}

tally_status tally_store_apply(tally_store *s, tally_client *p)
{
    uint64_t tau = s->version - p->push.version;
    const tally_server *o = s->job->options;
    tally_step t = {.rate = rate_now(s) * tally_staleness_factor(o, tau),
                    .staleness = tau};
    tally_assignment *next = tally_client_assignment(p, p->pending);

    tally_compensate(s, p);
    TALLY_TRY(move(s, t, p->inbox, copies(s, p) ? next->sent : NULL));
    tally_store_count(s, p);
    s->version++;
    if (copies(s, p)) next->holds = s->version;
    return TALLY_OK;
}

/* ---- gradients of a step together ---- */

bool tally_store_has_part(const tally_store *s, const tally_client *p)
{
    return p->dealt <= tally_store_step(s) || s->tickets.again_count > 0;
}

int tally_store_present(const tally_store *s)
{
    int present = 0;

    for (int m = 0; m < s->count; m++)
        present += s->clients[m].presence != LOST;
    return present;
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
        const uint64_t ticket = step * parts_of(s) + (uint64_t)m;

        if (!s->has[m] &&
            (p->presence == LOST || (p->dealt > step && p->ticket != ticket)))
            tally_tickets_give_back(&s->tickets, ticket);
    }
}

/* The parts of lost workers that the step cannot do without are dealt to others. */
static void cover_for_lost(tally_store *s)
{
    int missing = s->consistency->need(s) - tally_store_present(s);
    uint64_t first = tally_store_step(s) * parts_of(s);

    if (s->tickets.settled == s->tickets.end) return;
    if (replaces_rejected(s)) cover_all_parts(s);
    for (int m = 0; m < s->count && missing > 0; m++) {
        if (s->clients[m].presence != LOST || s->has[m]) continue;
        tally_tickets_give_back(&s->tickets, first + (uint64_t)m);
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
    for (int k = first + 1; k < s->count; k++) {
        const tally_real *g = s->part[k];

        for (size_t i = 0; s->has[k] && i < s->slice.count; i++)
            sum[i] += g[i];
    }
    for (size_t i = 0; gain > 1 && i < s->slice.count; i++)
        sum[i] *= gain;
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
        tally_tickets_settle(&s->tickets, step * parts_of(s) + (uint64_t)k);
        s->has[k] = false;
    }
    s->have = s->rejected = 0;
    cover_for_lost(s);
    return TALLY_OK;
}

static tally_status keep(tally_store *s, tally_client *p)
{
    uint64_t part = p->push.ticket % parts_of(s);
    tally_real *mine = p->inbox;

    if (p->near) {
        memcpy(s->part[part], p->inbox, s->slice.count * sizeof *p->inbox);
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
    tally_store_gather_buffers(s, p, p->push.ticket % parts_of(s));
    return keep(s, p);
}

tally_status tally_store_gather_nothing(tally_store *s, tally_client *p)
{
    if (is_late(s, p)) return TALLY_OK;
    memset(p->inbox, 0, s->slice.count * sizeof *p->inbox);
    p->push.score = (tally_score){0};
    s->rejected++;
    return keep(s, p);
}

/* ---- tickets ---- */

bool tally_store_deal(tally_store *s, tally_client *p)
{
    uint64_t step = tally_store_step(s);
    bool others_deal = s->index > 0;

    if (s->tickets.settled == s->tickets.end) return others_deal;
    if (!s->consistency->need)
        return others_deal || tally_tickets_deal(&s->tickets, &p->ticket);
    if (p->dealt > step) return tally_tickets_deal_again(&s->tickets, &p->ticket);
    p->ticket = step * parts_of(s) + (uint64_t)(p - s->clients);
    p->dealt = step + 1;
    return true;
}

void tally_store_lose(tally_store *s, tally_client *p)
{
    p->presence = LOST;
    p->tale->lost = true;
    s->tale->lost++;
    for (int k = 0; k < p->pending && tally_store_coordinates(s); k++)
        tally_tickets_give_back(&s->tickets,
                                tally_client_assignment(p, k)->reply.ticket);
    if (s->consistency->need) cover_for_lost(s);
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

/* ---- open and close ---- */

/* Those of a worker on this node are in memory that it sees too. */
static void open_vectors(tally_store *s, tally_client *p)
{
    tally_real *gradient = tally_near_gradient(s->near, p->rank);

    p->near = gradient != NULL;
    p->piece_count = p->near ? 0 : s->piece_count;
    p->inbox = p->near
                   ? gradient + s->slice.first
                   : tally_arena_allocate(&s->arena, s->slice.count, sizeof *p->inbox);
    for (int k = 0; p->assignments && k < p->capacity; k++)
        p->assignments[k] = (tally_assignment){
            .holds = UINT64_MAX,
            .sent = p->near ? tally_near_weights(s->near, p->rank) + s->slice.first
                            : tally_arena_allocate(&s->arena, s->slice.count,
                                                   sizeof(tally_real))};
}

static void open_client(tally_store *s, int m)
{
    tally_client *p = &s->clients[m];

    p->rank = s->job->comm->size - s->count + m;
    p->presence = PARKED;
    p->capacity = tally_server_capacity(s->job, p->rank);
    p->in_flight = 1;
    p->assignments = p->newest =
        tally_arena_allocate(&s->arena, (size_t)p->capacity, sizeof *p->assignments);
    p->dealt = step_reporter_done(&s->reporter);
    p->ticket = s->tickets.first + (uint64_t)m;
    p->tale = &s->tale->worker[m];
    p->tale->rank = p->rank;
    open_vectors(s, p);
    p->pieces = tally_arena_allocate(&s->arena, s->piece_count, sizeof *p->pieces);
    if (s->consistency->need)
        s->part[m] = tally_arena_allocate(&s->arena, s->slice.count, sizeof **s->part);
}

static tally_status open_slice(tally_store *s)
{
    const server_job *job = s->job;
    size_t length = job->f->layout.length, parts = (size_t)s->count;
    tally_arena *arena = &s->arena;

    s->slices = tally_arena_allocate(arena, (size_t)s->servers, sizeof *s->slices);
    s->pieces = tally_arena_allocate(arena, job->plan_count, sizeof *s->pieces);
    s->live = tally_arena_allocate(arena, length, sizeof *s->live);
    s->room = tally_arena_allocate(arena, length, sizeof *s->room);
    s->clients = tally_arena_allocate(arena, parts, sizeof *s->clients);
    s->part = tally_arena_allocate(arena, parts, sizeof *s->part);
    s->has = tally_arena_allocate(arena, parts, sizeof *s->has);
    s->part_score = tally_arena_allocate(arena, parts, sizeof *s->part_score);
    TALLY_TRY(tally_arena_check(arena, "a server of %zu weights", length));
    memcpy(s->live, job->learner->w, length * sizeof *s->live);
    tally_slices(&job->f->layout, s->servers, s->slices);
    s->slice = s->slices[s->index];
    s->piece_count =
        tally_slice_pieces(job->plan, job->plan_count, s->slice, s->pieces);
    return TALLY_OK;
}

tally_status tally_store_open(tally_store *s)
{
    const server_job *job = s->job;

    s->consistency = job->consistency;
    s->servers = job->servers;
    s->index = job->comm->rank;
    s->count = job->workers;
    uint64_t parts = parts_of(s);
    TALLY_TRY(open_slice(s));
    TALLY_TRY(tally_server_stats_open(s->result, s->count));
    s->tale = s->result->tale;
    s->version = step_reporter_done(&s->reporter) * (s->consistency->need ? 1 : parts);
    const tally_local_ops *local = s->consistency->local;
    uint64_t turn = local ? local->turn(job->consistency_options) : 1;
    TALLY_TRY(tally_tickets_open(&s->tickets, step_reporter_done(&s->reporter) * parts,
                                 step_reporter_total(&s->reporter) * parts, turn,
                                 (size_t)(job->in_flight + 1) * (size_t)parts));
    const tally_server *o = job->options;
    TALLY_TRY(tally_arrivals_open(&s->arrivals, o->record, o->replay, s->count));
    for (int m = 0; m < s->count; m++)
        open_client(s, m);
    TALLY_TRY(tally_arena_check(&s->arena, "the gradients of %d workers", s->count));
    TALLY_TRY(tally_store_open_buffers(s));
    if (s->consistency->open) TALLY_TRY(s->consistency->open(s));
    s->first_version = s->version;
    return TALLY_OK;
}

void tally_store_close(tally_store *s)
{
    if (s->consistency && s->consistency->close) s->consistency->close(s);
    tally_coding_close(&s->coding);
    tally_tickets_close(&s->tickets);
    tally_arrivals_close(&s->arrivals);
    tally_arena_free(&s->arena);
    *s = (tally_store){0};
}
