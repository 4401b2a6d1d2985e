/* open.c — allocates and frees the state of a server.
 *
 * Besides the weights and the optimizer's state it has two slices per worker, for the push and
 * the reply, and one more for each further batch in flight or when gradients are gathered.
 * Compressed pushes that are used at once are all decoded into one slice, which stays in the cache. */

#include "comm/job_ranks.h"
#include "train/server/store/serve.h"
#include "train/server/worker/local.h"

#include <string.h>

bool tally_store_shares_inbox(const tally_consistency_ops *c, const char *codec)
{
    return tally_coding_wanted(codec) && !c->need && !c->local;
}

/* The vectors of a worker on this node are in memory that it sees too. */
static void open_vectors(tally_store *s, tally_client *p)
{
    tally_real *gradient = tally_near_gradient(s->near, p->rank);

    p->near = gradient != NULL;
    p->piece_count = p->near ? 0 : s->piece_count;
    if (p->near)
        p->inbox = gradient + s->slice.first;
    else if (p > s->clients && tally_store_shares_inbox(s->consistency, s->job->codec))
        p->inbox = s->clients->inbox;
    else
        p->inbox = tally_arena_allocate(&s->arena, s->slice.count, sizeof *p->inbox);
    for (int k = 0; p->assignments && k < p->capacity; k++)
        p->assignments[k] = (tally_assignment){
            .holds = UINT64_MAX,
            .sent = p->near ? tally_near_weights(s->near, p->rank) + s->slice.first
                            : tally_arena_allocate(&s->arena, s->slice.count,
                                                   sizeof(tally_real))};
}

static void open_client(tally_store *s, int m)
{
    const tally_local_ops *local = s->consistency->local;
    tally_client *p = &s->clients[m];

    p->rank = s->job->comm->size - s->count + m;
    p->presence = WAITING;
    p->capacity = tally_server_capacity(s->job, p->rank);
    p->in_flight = 1;
    p->assignments = p->newest =
        tally_arena_allocate(&s->arena, (size_t)p->capacity, sizeof *p->assignments);
    p->dealt = p->batches = step_reporter_done(&s->reporter);
    p->turn_length = local ? local->turn(s->job->consistency_options) : 1;
    p->turn = (tally_turn){s->tickets.first + (uint64_t)m, p->turn_length};
    p->tale = &s->tale->worker[m];
    p->tale->rank = tally_job_rank(s->job->comm, p->rank);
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
    uint64_t parts = (uint64_t)s->count;
    TALLY_TRY(open_slice(s));
    TALLY_TRY(tally_server_stats_open(s->result, s->count));
    s->tale = s->result->tale;
    const uint64_t done = step_reporter_done(&s->reporter);

    s->version =
        s->consistency->need ? done : (done - job->learner->optimizer_start) * parts;
    TALLY_TRY(tally_tickets_open(&s->tickets, step_reporter_done(&s->reporter) * parts,
                                 step_reporter_total(&s->reporter) * parts,
                                 (size_t)(job->in_flight + 1) * (size_t)parts));
    const tally_server *o = job->options;
    TALLY_TRY(tally_arrivals_open(&s->arrivals, o->record, o->replay, s->count));
    for (int m = 0; m < s->count; m++)
        open_client(s, m);
    TALLY_TRY(tally_arena_check(&s->arena, "the gradients of %d workers", s->count));
    TALLY_TRY(tally_store_open_buffers(s));
    TALLY_TRY(tally_store_restore_progress(s));
    TALLY_TRY(tally_store_open_parts(s));
    if (s->consistency->open) TALLY_TRY(s->consistency->open(s));
    s->first_version = s->version;
    return TALLY_OK;
}

void tally_store_close(tally_store *s)
{
    tally_store_hang_up(s);
    if (s->consistency && s->consistency->close) s->consistency->close(s);
    tally_coding_close(&s->coding);
    tally_tickets_close(&s->tickets);
    tally_arrivals_close(&s->arrivals);
    if (!tally_server_keeps_memory(s->job->comm)) tally_arena_free(&s->arena);
    *s = (tally_store){0};
}
