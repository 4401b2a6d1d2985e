/* service.c — the server of a rank, and its links to the servers of all ranks.
 *
 *     pull, query   row numbers                        one at a time from each worker
 *     reply         those rows, and the dense slice
 *     push          row numbers, and the gradients     not acknowledged
 *     size          of a server's sum, for clipping    to all servers, before each update
 *
 * The communicator's lock guards the shard and the links. */

#include "train/other/row_server/service.h"

#include "base/declaration.h"
#include "comm/comm.h"
#include "comm/progress.h"
#include "comm/tags.h"

#include <stdlib.h>
#include <string.h>

static_assert(ROW_UPDATE_TAG + ROW_LINK_KINDS <= ROW_UPDATE_LAST_TAG + 1,
              "too few tags");

/* ---- the server ---- */

static tally_status write_rows(const table_shard *s, row_message *request,
                               row_buffer *out)
{
    const size_t values = request->count * s->width + s->slice.count;

    TALLY_TRY(row_buffer_begin(out, 0, values * sizeof(tally_real)));
    table_shard_pull(s, request->row, request->count,
                     row_message_payload(out->message));
    return TALLY_OK;
}

static tally_status write_span(const table_shard *s, row_message *request,
                               row_buffer *out)
{
    const row_span_query *q = row_message_payload(request);
    size_t first = 0, count = 0;

    for (tally_span left = q->span, p;
         (p = table_shard_next(s, s->server, &left)).count;)
        count += p.count;
    TALLY_TRY(row_buffer_begin(out, 0, count * sizeof(tally_real)));
    tally_real *to = row_message_payload(out->message);

    for (tally_span left = q->span, p;
         (p = table_shard_next(s, s->server, &left)).count; first += p.count)
        memcpy(to + first,
               table_shard_vector(s, q->vector) + table_shard_locate(s, p.first),
               p.count * sizeof *to);
    return TALLY_OK;
}

static tally_status answer(row_service *s, row_link_kind kind, size_t worker)
{
    row_link *requests = &s->links[kind][worker],
             *replies = &s->links[kind + 1][worker];
    row_message *m;

    TALLY_TRY(row_link_peek(requests, &m));
    if (!m || row_link_is_sending(replies)) return TALLY_OK;
    const bool has_span = m->bytes > row_message_header_bytes(m->count);

    TALLY_TRY((has_span ? write_span : write_rows)(&s->shard, m, &replies->out));
    if (kind == ROW_PULL) {
        replies->out.message->ticket = s->next_batch++;
        TALLY_TRY(
            row_coder_encode(&s->server.reply, &replies->out, 0, (row_feedback){0}));
    }
    TALLY_TRY(row_link_listen(requests));
    return row_link_send(replies, replies->out.message);
}

/* A server that has n pushes knows that they are on their way to all others. */
static tally_status send_size(row_service *s)
{
    row_link *links = s->links[ROW_SIZE];

    for (size_t k = 0; k < s->shard.servers; k++)
        if (row_link_is_sending(&links[k])) return TALLY_OK;
    const tally_clip_size size = table_shard_measure(&s->shard);

    TALLY_TRY(row_buffer_begin(&links->out, 0, sizeof size));
    memcpy(row_message_payload(links->out.message), &size, sizeof size);
    for (size_t k = 0; k < s->shard.servers; k++) {
        TALLY_TRY(row_link_listen(&links[k]));
        TALLY_TRY(row_link_send(&links[k], links->out.message));
    }
    s->has_sent_size = true;
    return TALLY_OK;
}

/* With a clip, the update waits for the sizes of all servers' sums. */
static tally_status try_update(row_service *s)
{
    tally_clip_size whole = {0};

    if (!s->shard.is_full) return TALLY_OK;
    if (s->shard.clip && !s->has_sent_size) TALLY_TRY(send_size(s));
    for (size_t k = 0; s->shard.clip && k < s->shard.servers; k++) {
        row_message *m = NULL;

        if (s->has_sent_size) TALLY_TRY(row_link_peek(&s->links[ROW_SIZE][k], &m));
        if (!m) return TALLY_OK;
        tally_clip_size_add(&whole, *(tally_clip_size *)row_message_payload(m));
    }
    s->has_sent_size = false;
    return table_shard_update(&s->shard, whole);
}

static tally_status take_push(row_service *s, row_link *l)
{
    table_shard *shard = &s->shard;
    row_message *m;

    TALLY_TRY(row_link_peek(l, &m));
    if (!m || shard->is_full) return TALLY_OK;
    TALLY_TRY(row_coder_decode(&s->server.push, &m,
                               m->count * shard->width + shard->slice.count,
                               &s->server.decoded));
    TALLY_TRY(table_shard_push(shard, m->row, m->count, row_message_payload(m)));
    TALLY_TRY(try_update(s));
    return row_link_listen(l);
}

/* ---- the worker ---- */

static tally_status check_awaited(row_service *s)
{
    const table_shard *shard = &s->shard;
    bool is_done =
        shard->pushes >= s->awaited_pushes + (shard->is_full ? shard->servers : 0) &&
        !(s->awaited == ROW_PUSH && s->links[ROW_PUSH][shard->server].own);

    for (size_t k = 0; k < s->shard.servers; k++) {
        if (row_link_is_sending(&s->links[s->awaited][k])) is_done = false;
        if (s->awaited == ROW_PUSH) continue;
        TALLY_TRY(row_link_peek(&s->links[s->awaited + 1][k], &s->replies[k]));
        if (!s->replies[k]) is_done = false;
    }
    s->waiter.done = is_done;
    return TALLY_OK;
}

static tally_status advance(tally_task *t)
{
    row_service *s = (row_service *)t;

    TALLY_TRY(row_links_test(t));
    TALLY_TRY(try_update(s));
    for (size_t k = 0; k < s->shard.servers; k++) {
        TALLY_TRY(answer(s, ROW_PULL, k));
        TALLY_TRY(answer(s, ROW_QUERY, k));
        TALLY_TRY(take_push(s, &s->links[ROW_PUSH][k]));
    }
    return s->waiter.done ? TALLY_OK : check_awaited(s);
}

static tally_status send_all(row_service *s, row_link_kind kind)
{
    for (size_t i = 1; i <= s->shard.servers; i++) {
        const size_t k = (s->shard.server + i) % s->shard.servers;

        if (kind != ROW_PUSH) TALLY_TRY(row_link_listen(&s->links[kind + 1][k]));
        TALLY_TRY(row_link_send(&s->links[kind][k], s->links[kind][k].out.message));
    }
    return advance(&s->task);
}

tally_status row_service_send(row_service *s, row_link_kind kind)
{
    tally_progress_enter(s->task.comm);
    const tally_status status = send_all(s, kind);

    tally_progress_leave(s->task.comm);
    return status;
}

/* The waiter is never started: waiting for it advances the service, which marks it as done. */
static tally_status await(row_service *s, row_link_kind kind, uint64_t pushes)
{
    tally_progress_enter(s->task.comm);
    s->awaited = kind;
    s->awaited_pushes = pushes;
    tally_status status = check_awaited(s);

    if (!status) status = tally_task_wait(&s->waiter);
    tally_progress_leave(s->task.comm);
    return status;
}

tally_status row_service_await_replies(row_service *s, row_link_kind kind)
{
    return await(s, kind, 0);
}

tally_status row_service_await_pushes(row_service *s, uint64_t pushes)
{
    return await(s, ROW_PUSH, pushes);
}

/* Each worker takes its first batch without a ticket. */
void row_service_set_step(row_service *s, uint64_t step)
{
    tally_progress_enter(s->task.comm);
    s->shard.pushes = step * s->shard.servers;
    s->next_batch = s->shard.pushes + s->shard.servers;
    tally_progress_leave(s->task.comm);
}

/* ---- opening ---- */

tally_status row_service_open(row_service *s, tally_comm *c, const tally_layout *model,
                              const char *rule)
{
    const size_t n = (size_t)c->size, count = n * ROW_LINK_KINDS;
    row_link *links = tally_arena_allocate(&s->arena, count, sizeof *links);
    tally_request *requests =
        tally_arena_allocate(&s->arena, count * ROW_LINK_REQUESTS, sizeof *requests);

    s->replies = tally_arena_allocate(&s->arena, n, sizeof(row_message *));
    TALLY_TRY(tally_arena_check(&s->arena, "the links to %zu servers", n));
    for (size_t i = 0; i < count; i++) {
        const size_t kind = i / n;
        const bool is_query = kind == ROW_QUERY || kind == ROW_QUERY_REPLY;

        s->links[kind] = links + kind * n;
        links[i] = (row_link){c, (int)(i % n),
                              (is_query ? ROW_QUERY_TAG : ROW_UPDATE_TAG) + (int)kind,
                              requests + i * ROW_LINK_REQUESTS};
    }
    /* A report of a stall names the peer of the first pending receive, which should be a reply. */
    s->task = (tally_task){c,
                           advance,
                           requests,
                           count * ROW_LINK_REQUESTS,
                           .oldest = ROW_PULL_REPLY * n * ROW_LINK_REQUESTS,
                           .of_some = true};
    s->waiter = (tally_task){c, .done = true};
    s->shard = (table_shard){(size_t)c->rank, n};
    TALLY_TRY(tally_task_open(&s->task));
    return table_shard_open(&s->shard, model, rule);
}

/* A reply has weights and no error feedback, so it needs more precision than a gradient. */
const char *row_service_reply_codec(const char *codec)
{
    return tally_spec_provides(&tally_codec_family, codec, "uncompressed") ||
                   tally_spec_provides(&tally_codec_family, codec, "half_precision")
               ? codec
               : "bf16";
}

tally_status row_service_compress(row_service *s, const char *codec, uint64_t seed)
{
    row_coders *both[] = {&s->server, &s->worker};
    const table_shard *shard = &s->shard;

    for (size_t i = 0; i < 2; i++) {
        TALLY_TRY(
            row_coder_open(&both[i]->push, codec, shard->width, seed, shard->server));
        TALLY_TRY(row_coder_open(&both[i]->reply, row_service_reply_codec(codec),
                                 shard->width, seed, shard->server));
    }
    return TALLY_OK;
}

static void close_coders(row_coders *c)
{
    row_coder_close(&c->push);
    row_coder_close(&c->reply);
    free(c->decoded.message);
}

tally_status row_service_start(row_service *s)
{
    tally_comm *c = s->task.comm;

    s->is_started = true;
    if (c->size == 1) return TALLY_OK;
    for (int k = 0; k < c->size; k++) {
        TALLY_TRY(row_link_listen(&s->links[ROW_PULL][k]));
        TALLY_TRY(row_link_listen(&s->links[ROW_QUERY][k]));
        TALLY_TRY(row_link_listen(&s->links[ROW_PUSH][k]));
    }
    return tally_task_start(&s->task);
}

void row_service_close(row_service *s)
{
    tally_task_drop(&s->task);
    for (size_t i = 0; i < s->shard.servers * ROW_LINK_KINDS; i++)
        row_link_close(&s->links[0][i]);
    close_coders(&s->server);
    close_coders(&s->worker);
    table_shard_close(&s->shard);
    tally_arena_free(&s->arena);
}
