/* workroom.c — room for a worker's gradient and messages, and letting go of them. */

#include "base/scalar.h"
#include "train/learner/byzantine.h"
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

static void list_requests(worker *w)
{
    for (int s = 0; s < w->servers; s++) {
        tally_request **at = w->list + KINDS * s;

        at[NOTE] = &w->server[s].note;
        at[WEIGHTS] = &w->server[s].weights;
        at[BUFFERS] = &w->server[s].buffers_in;
        at[BEAT] = &w->server[s].beat_in;
    }
}

static tally_real *new_vector(worker *w)
{
    return tally_arena_allocate(&w->arena, w->job->f->layout.length,
                                sizeof(tally_real));
}

static tally_status open_coding(worker *w)
{
    tally_arena *arena = &w->arena;
    size_t longest = 0, slice = 0;

    for (size_t k = 0; k < w->piece_count; k++)
        longest = tally_max(longest, w->pieces[k].count);
    for (int s = 0; s < w->servers; s++)
        slice = tally_max(slice, w->server[s].slice.count);
    TALLY_TRY(tally_coding_open(&w->coding, w->job, longest, slice));
    if (!w->coding.coded) return TALLY_OK;
    w->coded = tally_arena_allocate(arena, w->piece_count, sizeof *w->coded);
    for (size_t k = 0; w->coded && k < w->piece_count; k++)
        w->coded[k] = tally_arena_allocate(
            arena, tally_coding_push_most(&w->coding, w->pieces[k].count), 1);
    for (server *c = w->server; c < w->server + w->servers; c++)
        c->message = tally_arena_allocate(
            arena, tally_coding_reply_most(&w->coding, c->slice.count), 1);
    if (tally_coding_remembers(&w->coding)) w->memory = new_vector(w);
    return tally_arena_check(arena, "encoded gradients");
}

/* A server on this rank has the run's own weights. */
static void open_vectors(worker *w)
{
    const server_job *job = w->job;
    const size_t kept = job->f->kept.length;

    w->g = tally_near_gradient(w->near, job->comm->rank);
    w->w = tally_near_weights(w->near, job->comm->rank);
    if (!w->g) w->g = new_vector(w);
    if (!w->w) w->w = w->own ? new_vector(w) : job->learner->w;
    w->buffers = tally_arena_allocate(&w->arena, kept, sizeof *w->buffers);
    w->buffers_replied = tally_arena_allocate(&w->arena, kept, sizeof *w->buffers);
    w->steps = job->consistency->local;
    if (w->steps)
        w->local =
            (tally_local){job, w->w, new_vector(w), new_vector(w), new_vector(w)};
}

tally_status tally_worker_open(worker *w)
{
    const server_job *job = w->job;
    tally_arena *arena = &w->arena;
    size_t n = (size_t)w->servers, most = job->plan_count + n;
    size_t watched = KINDS * n + (w->own ? tally_store_watch_most(w->own) : 0);
    size_t batch = job->sampler ? job->sampler->batch : 0;
    tally_span *slices = tally_arena_allocate(arena, n, sizeof *slices);

    w->server = tally_arena_allocate(arena, n, sizeof *w->server);
    w->pieces = tally_arena_allocate(arena, most, sizeof *w->pieces);
    w->to = tally_arena_allocate(arena, most, sizeof *w->to);
    w->sends = tally_arena_allocate(arena, most, sizeof *w->sends);
    w->list = tally_arena_allocate(arena, watched, sizeof *w->list);
    w->rows = tally_arena_allocate(arena, batch, sizeof *w->rows);
    open_vectors(w);
    TALLY_TRY(
        tally_arena_check(arena, "the gradient of %zu weights", job->f->layout.length));
    tally_slices(&job->f->layout, w->servers, slices);
    cut_into_pieces(w, slices);
    list_requests(w);
    w->learner = *job->learner;
    w->learner.w = w->w;
    const tally_attack *a = w->learner.attack;
    w->straggles = w->own && a && a->lies && a->ops->delay && !a->ops->lie;
    if (w->straggles) byzantine_defer(&w->learner);
    return open_coding(w);
}

void tally_worker_close(worker *w)
{
    tally_comm *comm = w->job->comm;

    for (int s = 0; w->server && s < w->servers; s++) {
        server *c = &w->server[s];

        tally_abandon(comm, &c->weights);
        tally_abandon(comm, &c->note);
        tally_abandon(comm, &c->pushed);
        tally_abandon(comm, &c->buffers_in);
        tally_abandon(comm, &c->buffers_out);
        tally_abandon(comm, &c->told);
        tally_abandon(comm, &c->beat_in);
        tally_abandon(comm, &c->beat_out);
    }
    for (size_t k = 0; k < w->piece_count; k++)
        tally_abandon(comm, &w->sends[k]);
    tally_coding_close(&w->coding);
    tally_arena_free(&w->arena);
}
