/* butterfly.c — a tally_sum that runs a butterfly all-reduce.
 *
 * A move is one stage of one segment (plan.h).  It needs only the previous move of its slot, which is
 * `window` moves before it.  Moves start and end in the same order on every rank, so one tag
 * serves all messages.
 *
 * Of virtual ranks, the first of each process adds the vectors of the others, sums with the
 * other processes, and writes the result back (followers.h). */

#include "comm/collective/butterfly/butterfly.h"

#include "base/scalar.h"
#include "comm/collective/butterfly/stage.h"
#include "comm/comm.h"
#include "comm/monitor/length.h"
#include "comm/transport/virtual/followers.h"

#include <stdlib.h>
#include <string.h>

/* Sums that share it draw a ticket when they start. */
typedef struct workspace {
    tally_real *values;
    size_t length, users;
    uint64_t tickets, served;
} workspace;

typedef struct butterfly {
    butterfly_plan plan;
    workspace *workspace;
    size_t slot_values; /* of the workspace, for each segment under way */
    size_t slot_requests;
    tally_request *requests;
    tally_real **vectors; /* of the ranks of this process, if there are several */
    bool leader_only;

    uint64_t ticket;
    int joined;                  /* ranks of this process that have started the sum */
    size_t window, moves;        /* of this sum */
    size_t started, finished;    /* moves */
    size_t tested;               /* requests of the oldest move that are done */
    tally_request *next_request; /* of the move that is being started */
} butterfly;

/* tally_sum is public and cannot grow; a butterfly has no use for its shm. */
static butterfly *state_of(const tally_sum *s)
{
    return (butterfly *)(void *)s->shm;
}

static int ranks_here(const butterfly *b)
{
    return b->plan.leaves.inputs;
}

static tally_span segment_at(const butterfly_plan *p, size_t index, size_t n)
{
    const size_t first = tally_min(index * p->shape.segment, n);

    return (tally_span){first, tally_min(p->shape.segment, n - first)};
}

/* ---- moves ---- */

typedef struct move {
    int stage;
    size_t first; /* of its segment in the vector */
    butterfly_segment segment;
    tally_request *requests;
} move;

static move move_at(const tally_sum *s, size_t index)
{
    const butterfly *b = state_of(s);
    const size_t turn = b->window == 1 ? index : index / b->window,
                 slot = index - turn * b->window;
    const butterfly_move m = butterfly_move_at(&b->plan, s->n, turn, slot);
    const tally_span span = m.segment;

    return (move){
        .stage = m.stage,
        .first = span.first,
        .segment = {s->v + span.first, span.count,
                    b->workspace->values + slot * b->slot_values},
        .requests = b->requests + slot * b->slot_requests
    };
}

static tally_status post(void *context, const butterfly_message *m)
{
    tally_sum *s = context;
    const size_t bytes = m->span.count * sizeof *m->data;

    if (bytes == 0) return TALLY_OK;
    tally_request *r = state_of(s)->next_request++;
    return m->is_send ? tally_isend(s->task.comm, m->rank, s->tag, m->data, bytes, r)
                      : tally_irecv(s->task.comm, m->rank, s->tag, m->data, bytes, r);
}

static tally_status check_length(void *context, const butterfly_message *m)
{
    const tally_sum *s = context;

    if (m->span.count == 0) return TALLY_OK;
    return length_check(&s->task, state_of(s)->next_request++,
                        m->span.count * sizeof *m->data);
}

static tally_status read_followers(tally_sum *s, const move *m)
{
    butterfly *b = state_of(s);

    TALLY_TRY(tally_followers_lock(s, b->vectors));
    butterfly_add_leaves(&b->plan, m->segment, b->vectors, m->first);
    tally_followers_unlock(s);
    return TALLY_OK;
}

static tally_status write_followers(tally_sum *s, const move *m)
{
    butterfly *b = state_of(s);

    TALLY_TRY(tally_followers_lock(s, b->vectors));
    for (int i = 1; i < ranks_here(b); i++)
        memcpy(b->vectors[i] + m->first, m->segment.v, m->segment.count * sizeof *s->v);
    tally_followers_unlock(s);
    return TALLY_OK;
}

static tally_status start_move(tally_sum *s, size_t index)
{
    butterfly *b = state_of(s);
    const move m = move_at(s, index);

    if (m.segment.count == 0) return TALLY_OK;
    if (m.stage == 0 && b->vectors) TALLY_TRY(read_followers(s, &m));
    b->next_request = m.requests;
    return b->plan.stages ? butterfly_stage_start(&b->plan, m.stage, m.segment, post, s)
                          : TALLY_OK;
}

/* Finishes the oldest move if its messages are done. */
static tally_status try_oldest_move(tally_sum *s, bool *done)
{
    butterfly *b = state_of(s);
    const move m = move_at(s, b->finished);

    for (*done = true; b->tested < b->slot_requests; b->tested++) {
        s->task.oldest = (size_t)(m.requests - b->requests) + b->tested;
        TALLY_TRY(tally_test(s->task.comm, &m.requests[b->tested], done, NULL));
        if (!*done) return TALLY_OK;
    }
    b->tested = 0;
    b->finished++;
    if (m.segment.count == 0) return TALLY_OK;
    b->next_request = m.requests;
    if (b->plan.stages && length_is_checked(&s->task))
        TALLY_TRY(butterfly_stage_start(&b->plan, m.stage, m.segment, check_length, s));
    butterfly_stage_finish(&b->plan, m.stage, m.segment);
    const bool is_last = m.stage + 1 >= b->plan.stages;

    return is_last && b->vectors && !b->leader_only ? write_followers(s, &m) : TALLY_OK;
}

/* ---- the task ---- */

static void begin(tally_sum *s)
{
    butterfly *b = state_of(s);

    s->phase = 0;
    b->ticket = b->workspace->tickets++;
    b->window = butterfly_count_slots(&b->plan, s->n);
    b->moves = b->window * butterfly_count_turns(&b->plan, s->n);
    b->started = b->finished = b->tested = 0;
    b->joined = 0;
}

static tally_status end(tally_sum *s)
{
    butterfly *b = state_of(s);
    tally_comm *c = s->task.comm;

    b->workspace->served++;
    s->task.done = true;
    for (int i = 1; i < ranks_here(b); i++) {
        tally_count_read(c, c->rank + i, s->tag, s->n * sizeof *s->v);
        tally_count_written(c, c->rank + i, s->tag, s->n * sizeof *s->v);
    }
    return b->vectors ? tally_followers_release(s) : TALLY_OK;
}

static tally_status advance(tally_task *t)
{
    tally_sum *s = (tally_sum *)t;
    butterfly *b = state_of(s);

    if (s->phase < 0) begin(s);
    if (b->vectors) TALLY_TRY(tally_followers_await(s, &b->joined, b->requests));
    if (b->vectors && b->joined < ranks_here(b)) return TALLY_OK;
    t->follows = b->workspace->served != b->ticket;
    if (t->follows) return TALLY_OK;
    for (bool done = true; b->finished < b->moves;) {
        while (b->started < tally_min(b->moves, b->finished + b->window))
            TALLY_TRY(start_move(s, b->started++));
        TALLY_TRY(try_oldest_move(s, &done));
        if (!done) return TALLY_OK;
    }
    return end(s);
}

static tally_status advance_follower(tally_task *t)
{
    tally_sum *s = (tally_sum *)t;
    const int leader = state_of(s)->plan.first_rank;

    if (s->phase < 0) {
        tally_count_written(t->comm, leader, s->tag, s->n * sizeof *s->v);
        tally_count_read(t->comm, leader, s->tag, s->n * sizeof *s->v);
    }
    return tally_follower_advance(s);
}

/* ---- open and close ---- */

static tally_status open_workspace(butterfly *b, const tally_sum *earlier,
                                   size_t length)
{
    workspace *w = earlier ? state_of(earlier)->workspace : calloc(1, sizeof *w);

    if (!w) return TALLY_FAIL(MEMORY, "no memory for an all-reduce");
    b->workspace = w;
    w->users++;
    if (w->values && length <= w->length) return TALLY_OK;
    free(w->values);
    w->values = tally_allocate(length, sizeof *w->values);
    w->length = length;
    return w->values
               ? TALLY_OK
               : TALLY_FAIL(MEMORY, "no memory to receive %zu values of an all-reduce",
                            length);
}

tally_status butterfly_open(tally_sum *s, const butterfly_shape *shape,
                            const tally_sum *earlier)
{
    const tally_comm *c = s->task.comm;
    const size_t window = (size_t)shape->window;
    butterfly *b = calloc(1, sizeof *b);

    s->shm = (void *)b;
    if (!b) return TALLY_FAIL(MEMORY, "no memory for an all-reduce");
    TALLY_TRY(butterfly_plan_open(&b->plan, c, c->rank, shape));
    s->task.advance = advance_follower;
    if (c->rank != b->plan.first_rank) return TALLY_OK;
    tally_arena *arena = &b->plan.arena;

    b->slot_values =
        tally_round_up(butterfly_workspace_values(&b->plan, shape->segment), 16);
    b->slot_requests = tally_max(b->plan.max_messages, 1);
    b->requests =
        tally_arena_allocate(arena, window * b->slot_requests, sizeof *b->requests);
    if (ranks_here(b) > 1)
        b->vectors =
            tally_arena_allocate(arena, (size_t)ranks_here(b), sizeof *b->vectors);
    TALLY_TRY(
        tally_arena_check(arena, "the messages of an all-reduce of %d ranks", c->size));
    s->task.advance = advance;
    s->task.requests = b->requests;
    s->task.request_count = window * b->slot_requests;
    return open_workspace(b, earlier, window * b->slot_values);
}

void butterfly_close(tally_sum *s)
{
    butterfly *b = state_of(s);

    if (!b) return;
    if (b->workspace && --b->workspace->users == 0) {
        free(b->workspace->values);
        free(b->workspace);
    }
    butterfly_plan_close(&b->plan);
    free(b);
}

void butterfly_leader_only(tally_sum *s)
{
    state_of(s)->leader_only = true;
}

/* ---- messages without sending ---- */

typedef struct listener {
    tally_teller tell;
    void *context;
    size_t first; /* of the segment */
} listener;

static tally_status tell_message(void *context, const butterfly_message *m)
{
    const listener *l = context;

    if (m->is_send && m->span.count)
        l->tell(l->context, m->rank,
                (tally_span){l->first + m->span.first, m->span.count},
                m->span.count * sizeof(tally_real));
    return TALLY_OK;
}

/* The vector of a follower counts as sent to its leader, and back. */
static void tell_plan(const butterfly_plan *p, int rank, size_t n, tally_teller tell,
                      void *context)
{
    const tally_span all = {0, n};

    if (n == 0) return;
    if (rank != p->first_rank) {
        tell(context, p->first_rank, all, n * sizeof(tally_real));
        return;
    }
    for (int i = 1; i < p->leaves.inputs; i++)
        tell(context, rank + i, all, n * sizeof(tally_real));
    for (size_t k = 0; k * p->shape.segment < n; k++) {
        const tally_span span = segment_at(p, k, n);

        for (int stage = 0; stage < p->stages; stage++)
            (void)butterfly_stage_start(
                p, stage, (butterfly_segment){.count = span.count}, tell_message,
                &(listener){tell, context, span.first});
    }
}

void butterfly_tell(const tally_sum *s, size_t n, tally_teller tell, void *context)
{
    tell_plan(&state_of(s)->plan, s->task.comm->rank, n, tell, context);
}

void butterfly_tell_default(const tally_comm *c, int rank, size_t n, tally_teller tell,
                            void *context)
{
    const butterfly_shape shape =
        butterfly_choose_for(c, BUTTERFLY_ANY, n * sizeof(tally_real), 1);
    butterfly_plan plan;

    if (butterfly_plan_open(&plan, c, rank, &shape) == TALLY_OK)
        tell_plan(&plan, rank, n, tell, context);
    butterfly_plan_close(&plan);
}
