/* worker.c — what a worker of the parameter server does.
 *
 *     until the end
 *         wait       for the weights of every slice, and a ticket
 *         gradient   g <- grad f(w; rows of the ticket)
 *         propose    g <- what this worker wants to say        rule, piece by piece
 *         push       each piece as soon as the backward pass has finished it, through
 *                    the codec (coding.c), then a note: the rows, the weights'
 *                    version, the loss
 *
 * The middle two: gradient.c.  While it computes it says now and then that it is there,
 * between layers; a layer that takes longer than --patience makes it look lost, until
 * it speaks again.  A rank that is a server too serves while it computes and waits. */

#include "train/server/worker/worker.h"

#include "base/digits.h"
#include "comm/comm.h"
#include "comm/monitor/trace.h"
#include "model/buffers.h"

#include <string.h>

enum { PATIENCE_WITH_SERVERS = 4 };

static double now(const worker *w)
{
    return tally_now(w->job->comm);
}

/* Of the buffers that travel to and from server s. */
static size_t buffer_bytes(const worker *w, int s)
{
    return s == 0 ? w->job->f->kept.length * sizeof *w->buffers : 0;
}

/* ---- waiting for replies ---- */

static tally_status expect_beat(worker *w, int s)
{
    return tally_server_receive(w->job, s, TAG_BEAT, &w->nothing, 0,
                                &w->server[s].beat_in);
}

static tally_status expect_reply(worker *w, int s, bool pulls)
{
    server *c = &w->server[s];
    void *to = c->message ? (void *)c->message : w->w + c->slice.first;

    c->pulled = pulls;
    if (buffer_bytes(w, s))
        TALLY_TRY(tally_server_receive(w->job, s, TAG_BUFFERS_REPLIED,
                                       w->buffers_replied, buffer_bytes(w, s),
                                       &c->buffers_in));
    if (pulls && !c->near)
        TALLY_TRY(tally_server_receive(
            w->job, s, TAG_WEIGHTS, to,
            tally_coding_reply_most(&w->coding, c->slice.count), &c->weights));
    return tally_server_receive(w->job, s, TAG_REPLY, &c->reply, sizeof c->reply,
                                &c->note);
}

/* w <- w as the reply says. */
static tally_status read_weights(worker *w, const server *c)
{
    tally_real *to = w->w + c->slice.first;
    size_t whole = c->slice.count * sizeof *to;

    if (!c->message || !c->pulled) return TALLY_OK;
    if (!c->reply.whole)
        return tally_coding_follow(
            &w->coding, (tally_piece){c->reply.version, c->slice.first, c->slice.count},
            c->message, c->weights.bytes, to);
    memcpy(to, c->message, whole);
    if (w->memory && c->weights.bytes == 2 * whole)
        memcpy(w->memory + c->slice.first, c->message + whole, whole);
    return TALLY_OK;
}

/* Server 0 tells the end even to who was taken for lost; the others may be gone by
 * then.
 */
static bool is_told_the_end(const worker *w)
{
    return !w->server[0].note.active && w->server[0].reply.end;
}

static bool is_awaited(const server *c)
{
    return c->note.active || c->weights.active || c->buffers_in.active;
}

static bool has_all(const worker *w)
{
    for (int s = 0; s < w->servers; s++) {
        const server *c = &w->server[s];
        bool gone = is_told_the_end(w) && now(w) - c->heard > w->job->patience;

        if (!gone && is_awaited(c)) return false;
    }
    return true;
}

/* Entry `which` is done: news of a server. */
static tally_status take(worker *w, int which)
{
    int s = which / KINDS;
    server *c = &w->server[s];

    c->heard = now(w);
    if (which % KINDS == BEAT) return expect_beat(w, s);
    if (which % KINDS != NOTE || !c->reply.end) return TALLY_OK;
    tally_abandon(w->job->comm, &c->weights);
    tally_abandon(w->job->comm, &c->buffers_in);
    return TALLY_OK;
}

/* A server that saves or evaluates is silent for a while, so it gets more time. */
static tally_status look_for_silence(const worker *w)
{
    if (is_told_the_end(w)) return TALLY_OK;
    for (int s = 0; s < w->servers; s++) {
        const server *c = &w->server[s];
        double silent = now(w) - c->heard,
               most = PATIENCE_WITH_SERVERS * w->job->patience;

        if (silent < most || !is_awaited(c)) continue;
        return TALLY_FAIL(NETWORK,
                          "server rank %d has been silent for %s s: it counts as "
                          "lost, and the run ends; continue from the last checkpoint "
                          "with --resume",
                          s, TALLY_DIGITS(silent, 3));
    }
    return TALLY_OK;
}

static tally_status wait_once(worker *w)
{
    tally_comm *comm = w->job->comm;
    double deadline = now(w) + w->job->patience / BEATS_PER_PATIENCE;
    size_t mine = KINDS * (size_t)w->servers, n = mine;
    tally_note note;
    int which;

    if (w->own) n += tally_store_watch(w->own, w->list + mine);
    TALLY_TRY(tally_wait_some(comm, w->list, n, deadline, &which, &note));
    if (which >= (int)mine) tally_trace_do(comm, "serve");
    if (which >= (int)mine)
        TALLY_TRY(tally_store_take(w->own, (size_t)which - mine, &note));
    else if (which >= 0)
        TALLY_TRY(take(w, which));
    if (w->own) TALLY_TRY(tally_store_tick(w->own, true));
    if (which >= (int)mine) tally_trace_do(comm, "wait");
    return look_for_silence(w);
}

static tally_status wait_for_replies(worker *w)
{
    tally_trace *trace = w->job->comm->trace;
    double begin = now(w);

    tally_trace_turn(trace, "wait", begin);
    tally_trace_step(trace, w->clock + 1);
    for (int s = 0; s < w->servers; s++)
        w->server[s].heard = begin;
    while (!has_all(w))
        TALLY_TRY(wait_once(w));
    double end = now(w);
    tally_trace_turn(trace, "pull", end);
    w->waiting += end - begin;
    /* Whoever was taken for lost hears of the end without an answer to its push. */
    if (w->server[0].reply.end) return TALLY_OK;
    tally_near_hear();
    for (size_t k = 0; k < w->piece_count; k++) /* long done: it was answered */
        TALLY_TRY(tally_wait(w->job->comm, &w->sends[k], NULL));
    for (int s = 0; s < w->servers; s++) {
        TALLY_TRY(tally_wait(w->job->comm, &w->server[s].pushed, NULL));
        TALLY_TRY(tally_wait(w->job->comm, &w->server[s].buffers_out, NULL));
        TALLY_TRY(tally_wait(w->job->comm, &w->server[s].told, NULL));
        if (w->server[s].near && w->server[s].pulled)
            tally_count_read(w->job->comm, s, tally_server_tag(w->job, s, TAG_WEIGHTS),
                             w->server[s].slice.count * sizeof *w->w);
        TALLY_TRY(read_weights(w, &w->server[s]));
    }
    memcpy(w->buffers, w->buffers_replied, w->server[0].buffers_in.bytes);
    w->ticket = w->server[0].reply.ticket;
    return TALLY_OK;
}

/* ---- pushes ---- */

/* What its pushes left out, for a checkpoint: when a server asked for it. */
static tally_status tell_memory(worker *w, int s)
{
    server *c = &w->server[s];

    if (!c->reply.remember || !w->memory) return TALLY_OK;
    return tally_server_send(w->job, s, TAG_MEMORY, w->memory + c->slice.first,
                             c->slice.count * sizeof *w->memory, &c->told);
}

/* The last words: a server that does not listen any more is not waited for. */
static tally_status tell_last_memories(worker *w)
{
    double deadline = now(w) + w->job->patience;

    for (int s = 0; s < w->servers; s++) {
        w->server[s].reply.remember = w->server[0].reply.remember;
        TALLY_TRY(tell_memory(w, s));
    }
    for (int s = 0; s < w->servers; s++) {
        tally_request *told = &w->server[s].told;
        int which;

        TALLY_TRY(tally_wait_some(w->job->comm, &told, 1, deadline, &which, NULL));
    }
    return TALLY_OK;
}

static bool pulls_next(const worker *w)
{
    return !w->steps || !w->steps->pulls ||
           w->steps->pulls(w->job->consistency_options, w->clock + 1);
}

static tally_status push(worker *w)
{
    tally_score score = {0};
    bool pulls = pulls_next(w);

    tally_buffers_restore(w->job->f, w->buffers);
    TALLY_TRY(tally_worker_compute(w, &score));
    tally_buffers_save(w->job->f, w->buffers);
    tally_trace_do(w->job->comm, "push");
    tally_near_tell();
    for (int s = 0; s < w->servers; s++) {
        server *c = &w->server[s];

        c->push = (tally_push){.layout = tally_layout_hash(&w->job->f->layout),
                               .clock = w->clock,
                               .ticket = w->ticket,
                               .version = c->reply.version,
                               .pulls = pulls,
                               .score = score,
                               .computing = w->computing,
                               .starved = w->starved,
                               .waiting = w->waiting};
        TALLY_TRY(tell_memory(w, s));
        TALLY_TRY(expect_reply(w, s, pulls));
        if (buffer_bytes(w, s))
            TALLY_TRY(tally_server_send(w->job, s, TAG_BUFFERS_PUSHED, w->buffers,
                                        buffer_bytes(w, s), &c->buffers_out));
        TALLY_TRY(tally_server_send(w->job, s, TAG_PUSH, &c->push, sizeof c->push,
                                    &c->pushed));
    }
    w->clock++;
    return TALLY_OK;
}

static tally_status work(worker *w)
{
    w->beaten = now(w);
    for (int s = 0; s < w->servers; s++) {
        TALLY_TRY(expect_beat(w, s));
        TALLY_TRY(expect_reply(w, s, true));
    }
    TALLY_TRY(wait_for_replies(w));
    while (!w->server[0].reply.end) {
        TALLY_TRY(push(w));
        TALLY_TRY(wait_for_replies(w));
    }
    if (w->server[0].reply.lost) w->job->comm->ragged = true;
    return tell_last_memories(w);
}

tally_status tally_work(const server_job *job, const tally_near *near, tally_store *own)
{
    worker w = {.job = job, .near = near, .own = own, .servers = job->servers};
    tally_status status = tally_worker_open(&w);

    if (!status) status = work(&w);
    tally_trace_do(job->comm, "finish");
    tally_worker_close(&w);
    return status;
}
