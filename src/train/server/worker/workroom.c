/* workroom.c — room for a worker's gradient and messages, and letting go of them. */

#include "base/scalar.h"
#include "train/common/learner/byzantine.h"
#include "train/server/worker/worker.h"

/* The pieces of all slices by falling coordinate: as the backward pass ends them. */
static void cut_into_pieces(worker *w, const tally_span *slices)
{
    const server_job *job = w->job;

    for (int s = w->servers; s-- > 0;) {
        size_t n = tally_slice_pieces(job->plan, job->plan_count, slices[s],
                                      w->pieces + w->piece_count);

        w->server[s].slice = slices[s];
        w->server[s].near = tally_near_sees(w->near, s);
        for (size_t k = 0; k < n; k++)
            w->to[w->piece_count++] = s;
    }
}

/* With one slot, a reply says that the residual has left. */
static void list_requests(worker *w)
{
    const trainer_interrupt *interrupt = &w->job->learner->control.interrupt;
    tally_request **at = w->list;

    *at++ = interrupt->request ? interrupt->request : &w->none;
    for (int s = 0; s < w->servers; s++, at += OTHERS) {
        for (int k = 0; k < w->capacity; k++, at += KINDS) {
            round_trip *r = &w->slots[k].with[s];

            at[NOTE] = &r->note;
            at[WEIGHTS] = &r->weights;
            at[BUFFERS] = &r->buffers_in;
        }
        at[TOLD] = w->capacity > 1 ? &w->server[s].told : &w->none;
    }
}

static tally_real *new_vector(worker *w)
{
    return tally_arena_allocate(&w->arena, w->job->f->layout.length,
                                sizeof(tally_real));
}

static tally_status open_coding(worker *w)
{
    size_t longest = 0, slice = 0;

    for (size_t k = 0; k < w->piece_count; k++)
        longest = tally_max(longest, w->pieces[k].count);
    for (int s = 0; s < w->servers; s++)
        slice = tally_max(slice, w->server[s].slice.count);
    TALLY_TRY(tally_coding_open(&w->coding, w->job, longest, slice));
    TALLY_TRY(plugin_state_import(&w->coding, &w->job->worker_plugin_state));
    if (tally_coding_remembers(&w->coding)) w->memory = new_vector(w);
    if (w->coding.coded && w->steps) w->known = new_vector(w);
    return TALLY_OK;
}

/* Weights arrive in place unless they are encoded, or local steps are moving them. */
static bool receives_in_place(const worker *w)
{
    return !w->coding.coded && !(w->steps && w->capacity > 1);
}

/* A server on this rank has the run's own weights. */
static void open_vectors(worker *w, worker_slot *slot)
{
    const server_job *job = w->job;

    if (slot != w->slots) {
        slot->g = w->coding.coded ? w->slots->g : new_vector(w);
        slot->w = receives_in_place(w) ? new_vector(w) : w->slots->w;
        return;
    }
    slot->g = tally_near_gradient(w->near, job->comm->rank);
    slot->w = tally_near_weights(w->near, job->comm->rank);
    if (!slot->g) slot->g = new_vector(w);
    if (!slot->w) slot->w = w->own ? new_vector(w) : job->learner->w;
    if (w->steps)
        w->local =
            (tally_local){job, slot->w, new_vector(w), new_vector(w), new_vector(w)};
}

static void open_slot(worker *w, worker_slot *slot)
{
    tally_arena *arena = &w->arena;
    const size_t kept = w->job->f->kept.length;

    open_vectors(w, slot);
    slot->buffers_replied = tally_arena_allocate(arena, kept, sizeof(tally_real));
    slot->buffers_pushed = tally_arena_allocate(arena, kept, sizeof(tally_real));
    slot->sends = tally_arena_allocate(arena, w->piece_count, sizeof *slot->sends);
    slot->with = tally_arena_allocate(arena, (size_t)w->servers, sizeof *slot->with);
    for (int s = 0; slot->with && !receives_in_place(w) && s < w->servers; s++)
        slot->with[s].message = tally_arena_allocate(
            arena, tally_coding_reply_most(&w->coding, w->server[s].slice.count), 1);
    if (!w->coding.coded) return;
    slot->coded = tally_arena_allocate(arena, w->piece_count, sizeof *slot->coded);
    for (size_t k = 0; slot->coded && k < w->piece_count; k++)
        slot->coded[k] = tally_arena_allocate(
            arena, tally_coding_push_most(&w->coding, w->pieces[k].count), 1);
}

tally_status tally_worker_open(worker *w)
{
    const server_job *job = w->job;
    tally_arena *arena = &w->arena;

    w->capacity = tally_server_capacity(job, 0);
    w->in_flight = 1;
    w->none.peer = TALLY_ANY;
    w->steps = job->consistency->local;
    size_t n = (size_t)w->servers, most = job->plan_count + n;
    size_t watched = 1 + (size_t)tally_worker_watched_per_server(w) * n +
                     (w->own ? tally_store_watch_most(w->own) : 0);
    size_t batch = job->sampler ? job->sampler->batch : 0;
    tally_span *slices = tally_arena_allocate(arena, n, sizeof *slices);

    w->server = tally_arena_allocate(arena, n, sizeof *w->server);
    w->pieces = tally_arena_allocate(arena, most, sizeof *w->pieces);
    w->to = tally_arena_allocate(arena, most, sizeof *w->to);
    w->list = tally_arena_allocate(arena, watched, sizeof *w->list);
    w->rows = tally_arena_allocate(arena, batch, sizeof *w->rows);
    w->slot = w->slots =
        tally_arena_allocate(arena, (size_t)w->capacity, sizeof *w->slots);
    TALLY_TRY(tally_arena_check(arena, "the messages of a worker"));
    tally_slices(&job->f->layout, w->servers, slices);
    cut_into_pieces(w, slices);
    TALLY_TRY(open_coding(w));
    for (int k = 0; k < w->capacity; k++)
        open_slot(w, &w->slots[k]);
    TALLY_TRY(
        tally_arena_check(arena, "the gradient of %zu weights", job->f->layout.length));
    list_requests(w);
    w->buffers = w->slot->buffers_replied;
    w->learner = *job->learner;
    /* None of several servers has a whole gradient, so the worker clips its own. */
    if (job->servers > 1 || (w->steps && w->steps->own)) w->learner.alone = true;
    const tally_attack *a = w->learner.attack;
    w->straggles = w->own && a && a->lies && a->ops->delay && !a->ops->lie;
    if (w->straggles) w->learner.defers_attack = true; /* gradient.c delays it */
    return tally_worker_open_serving(w);
}

static void abandon_slot(const worker *w, worker_slot *slot)
{
    tally_comm *comm = w->job->comm;

    for (int s = 0; slot->with && s < w->servers; s++) {
        round_trip *r = &slot->with[s];

        tally_abandon(comm, &r->weights);
        tally_abandon(comm, &r->note);
        tally_abandon(comm, &r->pushed);
        tally_abandon(comm, &r->buffers_in);
        tally_abandon(comm, &r->buffers_out);
    }
    for (size_t k = 0; slot->sends && k < w->piece_count; k++)
        tally_abandon(comm, &slot->sends[k]);
    plugin_message_close(&slot->plugin, comm);
}

void tally_worker_close(worker *w)
{
    tally_comm *comm = w->job->comm;

    for (int k = 0; w->slots && k < w->capacity; k++)
        abandon_slot(w, &w->slots[k]);
    for (int s = 0; w->server && s < w->servers; s++)
        tally_abandon(comm, &w->server[s].told);
    tally_worker_close_serving(w);
    tally_coding_close(&w->coding);
    if (!tally_server_keeps_memory(comm)) tally_arena_free(&w->arena);
}
