/* device_worker.c — the worker of a program whose gradient and weights are on a GPU. */

#include "train/server/worker/device_worker.h"

#include "train/server/worker/worker.h"

#include <string.h>

static tally_span all_weights(const device_worker *on)
{
    return (tally_span){0, on->worker->job->f->layout.length};
}

static tally_status copy_span(const device_worker *on, device_direction direction,
                              tally_real *to, const tally_real *from, tally_span s)
{
    if (!to || !from) return TALLY_OK;
    return device_copy(on->arena.device, direction, to + s.first, from + s.first,
                       s.count * sizeof *to);
}

/* ---- open, close, and the state ---- */

/* An optimizer that proposes something else than the gradient does so on the host. */
static bool has_kernels(const worker *w)
{
    return w->coding.coded && !w->learner.rule->ops->propose &&
           device_messages_support(&w->coding.up, w->memory) &&
           device_messages_support(&w->coding.down, false);
}

static tally_status open_messages(device_worker *on)
{
    const worker *w = on->worker;
    const size_t servers = (size_t)w->servers;
    TALLY_SCOPED tally_span *slices = tally_allocate(servers, sizeof *slices);

    if (!slices)
        return TALLY_FAIL(MEMORY, "no memory for the slices of %zu servers", servers);
    for (size_t s = 0; s < servers; s++)
        slices[s] = w->server[s].slice;
    TALLY_TRY(device_messages_open(
        &on->pushes, on->arena.device,
        (device_messages_plan){&w->coding.up, 0, w->pieces, w->piece_count, 1, true}));
    return device_messages_open(
        &on->replies, on->arena.device,
        (device_messages_plan){&w->coding.down, tally_coding_reply_block(&w->coding),
                               slices, servers, 1});
}

tally_status device_worker_open(device_worker *on, device *d)
{
    const size_t bytes = all_weights(on).count * sizeof *on->known;

    on->arena = (device_arena){d};
    TALLY_TRY(
        device_arena_allocate(&on->arena, DEVICE_MEMORY, bytes, (void *)&on->known));
    if (!has_kernels(on->worker)) return TALLY_OK;
    if (on->worker->memory)
        TALLY_TRY(device_arena_allocate(&on->arena, DEVICE_MEMORY, bytes,
                                        (void *)&on->residual));
    return open_messages(on);
}

void device_worker_close(device_worker *on)
{
    device_messages_close(&on->pushes);
    device_messages_close(&on->replies);
    device_arena_free(&on->arena);
    *on = (device_worker){0};
}

static tally_status upload(const device_worker *on, tally_span s)
{
    TALLY_TRY(copy_span(on, DEVICE_UPLOAD, on->known, on->worker->slot->w, s));
    return copy_span(on, DEVICE_UPLOAD, on->residual, on->worker->memory, s);
}

tally_status device_worker_place(device_worker *on)
{
    if (on->is_placed) return TALLY_OK;
    on->is_placed = true;
    return upload(on, all_weights(on));
}

tally_status device_worker_fetch(device_worker *on)
{
    const bool codes = device_worker_codes(on) && on->worker;

    on->is_placed = false;
    if (!codes) return TALLY_OK;
    TALLY_TRY(copy_span(on, DEVICE_DOWNLOAD, on->worker->slot->w, on->known,
                        all_weights(on)));
    return copy_span(on, DEVICE_DOWNLOAD, on->worker->memory, on->residual,
                     all_weights(on));
}

tally_status device_worker_update(device_worker *on)
{
    return device_worker_codes(on) ? TALLY_OK : upload(on, all_weights(on));
}

tally_status device_worker_fetch_residual(const device_worker *on, int s)
{
    TALLY_TRY(copy_span(on, DEVICE_DOWNLOAD, on->worker->memory, on->residual,
                        on->worker->server[s].slice));
    return device_wait(on->arena.device);
}

/* ---- a push ---- */

/* The coins of a server's pieces follow from the version of its weights. */
static tally_status encode(const device_worker *on, tally_real *g)
{
    const worker *w = on->worker;
    const double rate = w->t.rate > 0 ? w->t.rate : 1;
    const message_range all = {0, w->piece_count};

    if (on->residual)
        TALLY_TRY(device_add(on->arena.device, all_weights(on), g,
                             (tally_real)(1 / rate), on->residual, g));
    for (message_range r = {0}; r.first < all.end; r.first = r.end) {
        const int s = w->to[r.first];

        while (r.end < all.end && w->to[r.end] == s)
            r.end++;
        TALLY_TRY(
            device_messages_encode(&on->pushes, r, g, w->slot->with[s].reply.version));
    }
    TALLY_TRY(device_messages_download(&on->pushes, all));
    return on->residual ? device_messages_keep(&on->pushes, all, g, on->residual, rate)
                        : TALLY_OK;
}

tally_status device_worker_take(device_worker *on, tally_real *g)
{
    TALLY_TRY(
        device_worker_codes(on)
            ? encode(on, g)
            : copy_span(on, DEVICE_DOWNLOAD, on->worker->slot->g, g, all_weights(on)));
    return device_wait(on->arena.device);
}

/* What is not finite will be refused, so nothing of it is remembered. */
tally_status device_worker_push(const device_worker *on, size_t k, void *message,
                                size_t *bytes)
{
    const tally_span piece = on->worker->pieces[k];
    const void *encoded;

    *bytes = device_messages_get(&on->pushes, k, &encoded);
    memcpy(message, encoded, *bytes);
    if (!on->residual || !device_messages_check(&on->pushes, k)) return TALLY_OK;
    tally_error_clear();
    return device_clear(on->arena.device, on->residual + piece.first,
                        piece.count * sizeof *on->residual);
}

/* ---- a reply ---- */

tally_status device_worker_follow(const device_worker *on, int s)
{
    const worker *w = on->worker;
    const round_trip *r = &w->slot->with[s];
    const tally_span slice = w->server[s].slice;
    const message_range one = {(size_t)s, (size_t)s + 1};

    if (slice.count == 0) return TALLY_OK;
    if (r->reply.whole)
        return copy_span(on, DEVICE_UPLOAD, on->known, w->slot->w, slice);
    TALLY_TRY(
        device_messages_put(&on->replies, 0, one.first, r->message, r->weights.bytes));
    TALLY_TRY(device_messages_upload(&on->replies, 0, one));
    return device_messages_decode(&on->replies, 0, one, on->known,
                                  tally_coding_reply_share(&w->coding, slice.count),
                                  true);
}
