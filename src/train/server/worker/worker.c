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
 * The middle two: gradient.c.  With several batches in flight (overlap.c), the reply that
 * it waits for is that to an earlier push.  A rank that is a server too serves while it computes and waits. */

#include "train/server/worker/worker.h"

#include "base/digits.h"
#include "base/stop.h"
#include "base/system/clock.h"
#include "base/system/mapped_files.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/monitor/trace.h"
#include "kernels/vector/arrays.h"
#include "model/buffers.h"

#include <math.h>
#include <string.h>

enum { SERVER_TIMEOUT_FACTOR = 4 }; /* times --stall-timeout */

static double now(const worker *w)
{
    return tally_now(w->job->comm);
}

/* Of the buffers that travel to and from server s. */
static size_t buffer_bytes(const worker *w, int s)
{
    return s == 0 ? w->job->f->kept.length * sizeof *w->buffers : 0;
}

static worker_slot *slot_after(const worker *w, const worker_slot *slot)
{
    return &w->slots[(slot - w->slots + 1) % w->in_flight];
}

/* ---- waiting for replies ---- */

/* number: of the reply, from 0. */
static tally_status expect_reply(worker *w, worker_slot *slot, int s, uint64_t number)
{
    const server *c = &w->server[s];
    round_trip *r = &slot->with[s];
    void *to = r->message ? (void *)r->message : slot->w + c->slice.first;

    r->pulled = tally_reply_pulls(w->job, number);
    if (buffer_bytes(w, s))
        TALLY_TRY(tally_server_receive(w->job, s, TAG_BUFFERS_REPLIED,
                                       slot->buffers_replied, buffer_bytes(w, s),
                                       &r->buffers_in));
    if (r->pulled && !c->near)
        TALLY_TRY(tally_server_receive(
            w->job, s, TAG_WEIGHTS, to,
            tally_coding_reply_most(&w->coding, c->slice.count), &r->weights));
    return tally_server_receive(w->job, s, TAG_REPLY, &r->reply, sizeof r->reply,
                                &r->note);
}

/* w <- w as the reply of server s says. */
static tally_status read_weights(worker *w, int s)
{
    const tally_span slice = w->server[s].slice;
    const round_trip *r = &w->slot->with[s];
    tally_real *to = (w->known ? w->known : w->slot->w) + slice.first;
    size_t whole = slice.count * sizeof *to;

    if (!r->message || !r->pulled) return TALLY_OK;
    if (r->reply.whole) memcpy(to, r->message, whole);
    if (r->reply.whole && w->memory && r->weights.bytes == 2 * whole)
        memcpy(w->memory + slice.first, r->message + whole, whole);
    if (device_worker_codes(w->on_device)) return device_worker_follow(w->on_device, s);
    if (r->reply.whole) return TALLY_OK;
    return tally_coding_follow(
        &w->coding, (tally_piece){r->reply.version, slice.first, slice.count},
        r->message, r->weights.bytes, to);
}

static bool is_under_way(const round_trip *r)
{
    return r->note.active || r->weights.active || r->buffers_in.active;
}

/* The next gradient needs its reply, and changes the residual.  At the end the other
 * servers have filled every slot, and wait until that has arrived. */
static bool is_awaited(const worker *w, int s)
{
    if (!w->end)
        return is_under_way(&w->slot->with[s]) ||
               (w->capacity > 1 && w->server[s].told.active);
    for (int k = 0; k < w->in_flight; k++)
        if (is_under_way(&w->slots[k].with[s])) return true;
    return false;
}

/* Server 0 tells the end even to who was taken for lost; the others may be gone by
 * then. */
static bool has_all(const worker *w)
{
    for (int s = 0; s < w->servers; s++) {
        bool gone = w->end && tally_server_is_silent(w->job, s, w->server[s].heard);

        if (!gone && is_awaited(w, s)) return false;
    }
    return true;
}

/* No weights come with the end, and no reply after it. */
static void take_end(worker *w, worker_slot *slot)
{
    w->end = &slot->with[0].reply;
    do {
        tally_abandon(w->job->comm, &slot->with[0].note);
        tally_abandon(w->job->comm, &slot->with[0].weights);
        tally_abandon(w->job->comm, &slot->with[0].buffers_in);
        slot = slot_after(w, slot);
    } while (slot != w->slot);
}

/* Entry `which` is done: news of a server. */
static void take(worker *w, int which)
{
    const int s = which / tally_worker_watched_per_server(w);
    const int entry = which % tally_worker_watched_per_server(w);

    w->server[s].heard = now(w);
    if (entry >= KINDS * w->capacity) return;
    worker_slot *slot = &w->slots[entry / KINDS];

    if (s == 0 && entry % KINDS == NOTE && slot->with[0].reply.end) take_end(w, slot);
}

/* A server's last order comes after the run, and is followed by no other.  A lost worker may get
 * it without a reply that has `end`. */
static tally_status take_interrupt(worker *w)
{
    static const tally_reply missed_end = {.end = 1, .lost = 1};
    const trainer_interrupt *interrupt = &w->job->learner->control.interrupt;

    TALLY_TRY(trainer_take_interrupt(interrupt));
    if (w->end || !interrupt->request || interrupt->request->active ||
        !w->job->comm->ragged)
        return TALLY_OK;
    take_end(w, w->slot);
    w->end = &missed_end;
    return TALLY_OK;
}

/* The loss of a server ends the run, so it gets more time than a worker.  A server that has
 * finished is silent too, and has not waited until a lost worker received the end. */
static tally_status look_for_silence(worker *w)
{
    if (w->end) return TALLY_OK;
    for (int s = 0; s < w->servers; s++) {
        const double silent =
            tally_watch_silence(w->job->comm, s, now(w) - w->server[s].heard);

        if (silent < SERVER_TIMEOUT_FACTOR * w->job->patience || !is_awaited(w, s))
            continue;
        TALLY_TRY(take_interrupt(w));
        if (w->end) return TALLY_OK;
        return TALLY_FAIL(NETWORK,
                          "server rank %d has been silent for %s s: it counts as "
                          "lost, and the run ends; continue from the last checkpoint "
                          "with --resume",
                          tally_job_rank(w->job->comm, s), TALLY_DIGITS(silent, 3));
    }
    return TALLY_OK;
}

static tally_status wait_once(worker *w)
{
    tally_comm *comm = w->job->comm;
    size_t mine = 1 + (size_t)tally_worker_watched_per_server(w) * (size_t)w->servers,
           n = mine;
    tally_note note;
    int which;

    if (w->own) n += tally_store_watch(w->own, w->list + mine);
    const double deadline = w->own ? fair_share_deadline(w->own) : (double)INFINITY;
    const double begin = now(w);

    TALLY_TRY(tally_server_wait(w->job, w->list, n, deadline, &which, &note));
    if (w->own) fair_share_count_wait(w->own, now(w) - begin);
    if (which >= (int)mine) tally_trace_do(comm, "serve");
    if (which >= (int)mine)
        TALLY_TRY(tally_store_take(w->own, (size_t)which - mine, &note));
    else if (which > 0)
        take(w, which - 1);
    for (int s = 0; which == 0 && s < w->servers; s++)
        w->server[s].heard = now(w); /* they evaluate together */
    if (which == 0) TALLY_TRY(take_interrupt(w));
    if (w->own) TALLY_TRY(tally_store_tick(w->own, true));
    if (which >= (int)mine) tally_trace_do(comm, "wait");
    return look_for_silence(w);
}

static tally_status read_replies(worker *w)
{
    tally_comm *comm = w->job->comm;
    worker_slot *slot = w->slot;

    tally_near_hear();
    for (size_t k = 0; k < w->piece_count; k++) /* long done: it was answered */
        TALLY_TRY(tally_wait(comm, &slot->sends[k], NULL));
    for (int s = 0; s < w->servers; s++) {
        TALLY_TRY(tally_wait(comm, &slot->with[s].pushed, NULL));
        TALLY_TRY(tally_wait(comm, &slot->with[s].buffers_out, NULL));
        TALLY_TRY(tally_wait(comm, &w->server[s].told, NULL));
        if (w->server[s].near && slot->with[s].pulled)
            tally_count_read(comm, s, tally_server_tag(w->job, s, TAG_WEIGHTS),
                             w->server[s].slice.count * sizeof *slot->w);
        TALLY_TRY(read_weights(w, s));
    }
    if (w->known && slot->with[0].pulled)
        tally_vector_copy(w->known, w->job->f->layout.length, slot->w);
    if (slot->with[0].buffers_in.bytes) w->buffers = slot->buffers_replied;
    w->turn = tally_reply_turn(&slot->with[0].reply);
    w->step = slot->with[0].reply.step;
    w->part = slot->with[0].reply.part;
    return TALLY_OK;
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
    w->last_waits[w->clock % 2] = end - begin;
    /* Whoever was taken for lost hears of the end without an answer to its push. */
    return w->end ? TALLY_OK : read_replies(w);
}

/* ---- pushes ---- */

/* What its pushes left out, for a checkpoint: when a server asked for it. */
static tally_status tell_memory(worker *w, int s)
{
    server *c = &w->server[s];

    if (device_worker_codes(w->on_device))
        TALLY_TRY(device_worker_fetch_residual(w->on_device, s));
    return tally_server_send(w->job, s, TAG_MEMORY, w->memory + c->slice.first,
                             c->slice.count * sizeof *w->memory, &c->told);
}

/* A server that has ended is not waited for. */
static tally_status finish_telling(worker *w)
{
    for (int s = 0; s < w->servers; s++) {
        tally_request *told = &w->server[s].told;

        TALLY_TRY(tally_wait_while_alive(w->job->comm, told, w->job->patience));
        tally_abandon(w->job->comm, told);
    }
    for (int k = 0; k < w->in_flight; k++)
        TALLY_TRY(plugin_message_wait(&w->slots[k].plugin, w->job, 0));
    return TALLY_OK;
}

/* The last words, after those that went with the last push. */
static tally_status tell_last_memories(worker *w)
{
    TALLY_TRY(finish_telling(w));
    if (!w->end->remember) return TALLY_OK;
    if (w->job->plugin_owner)
        TALLY_TRY(plugin_message_send(&w->slot->plugin, w->job, &w->coding));
    for (int s = 0; w->memory && s < w->servers; s++)
        TALLY_TRY(tell_memory(w, s));
    return finish_telling(w);
}

static tally_status compute(worker *w, tally_score *score)
{
    tally_buffers_restore(w->job->f, w->buffers);
    tally_status status =
        w->in_flight > 1 ? transport_poller_start(&w->poller, w->job->comm) : TALLY_OK;

    if (!status) status = tally_worker_compute(w, score);
    tally_task_drop(&w->poller.task);
    tally_buffers_save(w->job->f, w->slot->buffers_pushed);
    w->buffers = w->slot->buffers_pushed;
    return status;
}

/* Slots that join the ring get their replies before the one at hand. */
static tally_status grow_ring(worker *w, int in_flight)
{
    for (; w->in_flight < in_flight; w->in_flight++, w->expected++)
        for (int s = 0; s < w->servers; s++)
            TALLY_TRY(expect_reply(w, &w->slots[w->in_flight], s, w->expected));
    return TALLY_OK;
}

static bool knows_of_signal(const worker *w)
{
    for (int s = 0; s < w->servers; s++)
        if (w->slot->with[s].reply.stop) return true;
    return tally_stop_requested();
}

static tally_status push(worker *w)
{
    worker_slot *slot = w->slot;
    tally_score score = {0};

    TALLY_TRY(compute(w, &score));
    tally_trace_do(w->job->comm, "push");
    tally_near_tell();
    TALLY_TRY(grow_ring(w, tally_worker_choose_in_flight(w)));
    const bool stop = knows_of_signal(w);
    const server_program *program = w->job->options->program;

    if (slot->with[0].reply.remember && w->job->plugin_owner)
        TALLY_TRY(plugin_message_send(&slot->plugin, w->job, &w->coding));
    for (int s = 0; s < w->servers; s++) {
        round_trip *r = &slot->with[s];

        r->push = (tally_push){.layout = tally_layout_hash(&w->job->f->layout),
                               .rate = program ? program->rate : 0,
                               .ticket = w->turn.first,
                               .batches = (uint32_t)w->turn.count,
                               .version = r->reply.version,
                               .in_flight = (uint16_t)w->in_flight,
                               .stop = stop,
                               .score = score,
                               .computing = w->computing,
                               .starved = w->starved,
                               .waiting = w->waiting};
        if (r->reply.remember && w->memory) TALLY_TRY(tell_memory(w, s));
        TALLY_TRY(expect_reply(w, slot, s, w->expected));
        if (buffer_bytes(w, s))
            TALLY_TRY(tally_server_send(w->job, s, TAG_BUFFERS_PUSHED,
                                        slot->buffers_pushed, buffer_bytes(w, s),
                                        &r->buffers_out));
        TALLY_TRY(tally_server_send(w->job, s, TAG_PUSH, &r->push, sizeof r->push,
                                    &r->pushed));
    }
    w->clock++;
    w->expected++;
    w->slot = slot_after(w, slot);
    return TALLY_OK;
}

/* A server checks only what its own process has mapped.  *due: by the monotonic clock. */
static tally_status check_input_files(const worker *w, double *due)
{
    enum { INTERVAL_PER_DURATION = 1000, MAX_INTERVAL_SECONDS = 10 };

    const tally_observer *o = w->job->observer;
    const double start = tally_monotonic_seconds();

    if (start < *due || w->own || w->job->comm->ops->spend) return TALLY_OK;
    TALLY_TRY(tally_mappings_check(0, o->warned, o->context));
    const double duration = tally_monotonic_seconds() - start;

    *due = start + fmin(INTERVAL_PER_DURATION * duration, MAX_INTERVAL_SECONDS);
    return TALLY_OK;
}

static tally_status work(worker *w)
{
    double check_due = 0;

    for (int s = 0; s < w->servers; s++)
        TALLY_TRY(expect_reply(w, w->slot, s, 0));
    w->expected = 1;
    TALLY_TRY(wait_for_replies(w));
    while (!w->end) {
        TALLY_TRY(check_input_files(w, &check_due));
        TALLY_TRY(push(w));
        if (w->job->after_push) TALLY_TRY(w->job->after_push(w->job->context));
        TALLY_TRY(wait_for_replies(w));
    }
    if (w->end->lost) w->job->comm->ragged = true;
    return tell_last_memories(w);
}

tally_status tally_work(const server_job *job, const tally_near *near, tally_store *own)
{
    worker w = {.job = job,
                .near = near,
                .own = own,
                .servers = job->servers,
                .on_device = job->options->on_device};
    tally_status status = tally_worker_open(&w);

    if (w.on_device) w.on_device->worker = &w;
    if (!status) status = work(&w);
    if (w.on_device) w.on_device->worker = NULL;
    tally_trace_do(job->comm, "finish");
    tally_worker_close(&w);
    return status;
}
