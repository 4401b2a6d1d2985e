/* message.c — a message between two stages, which travels while both compute.
 *
 * Above its eager limit MPI asks the receiver before it sends.  On a link with latency a long
 * message therefore begins with a few parts of that limit, which fill the link while the
 * request for the rest makes its round trip.  Unlike with comm/pieces.h, several messages may
 * be under way, and they arrive in order. */

#include "train/other/pipeline/message.h"

#include "base/scalar.h"
#include "comm/comm.h"
#include "comm/network.h"
#include "comm/progress.h"

typedef struct message_parts {
    size_t count, bytes; /* the last part has the rest */
} message_parts;

static message_parts divide(const tally_comm *c, int peer, size_t most)
{
    const size_t bytes =
        tally_comm_link(c, peer) == TALLY_AWAY ? tally_network_piece(c) : 0;

    if (bytes == 0 || most <= bytes) return (message_parts){1, 0};
    return (message_parts){tally_min(tally_divide_up(most, bytes), MESSAGE_PARTS_MAX),
                           bytes};
}

/* The k-th part to be posted, of a message of that length.  A rest that needs a round trip
 * goes first. */
static tally_span part_of(message_parts parts, size_t k, size_t length)
{
    const size_t index = (k + parts.count - 1) % parts.count;
    const size_t first = tally_min(index * parts.bytes, length);

    return (tally_span){first, k == 0 ? length - first
                                      : tally_min(parts.bytes, length - first)};
}

static tally_status advance(tally_task *t)
{
    bool busy;

    TALLY_TRY(tally_requests_test(t->comm, t->requests, t->request_count, &busy));
    t->done = !busy;
    return TALLY_OK;
}

static tally_status start(pipeline_message *m, tally_comm *c, const char *what,
                          size_t parts, size_t bytes)
{
    m->task = (tally_task){.comm = c,
                           .advance = advance,
                           .requests = m->parts,
                           .request_count = parts,
                           .what = what,
                           .unit = "bytes",
                           .tag = m->parts->tag,
                           .amount = bytes,
                           .of_some = true,
                           .counted = m->task.counted};
    return tally_task_start(&m->task);
}

tally_status pipeline_message_open(pipeline_message *m, tally_comm *c)
{
    m->task = (tally_task){.comm = c,
                           .requests = m->parts,
                           .request_count = MESSAGE_PARTS_MAX,
                           .done = true};
    return tally_task_open(&m->task);
}

tally_status pipeline_message_send(pipeline_message *m, tally_comm *c, int to, int tag,
                                   const void *p, size_t bytes, size_t most)
{
    const message_parts parts = divide(c, to, most);

    for (size_t k = 0; k < parts.count; k++) {
        const tally_span s = part_of(parts, k, bytes);

        TALLY_TRY(
            tally_isend(c, to, tag, (const char *)p + s.first, s.count, &m->parts[k]));
    }
    return start(m, c, "send of", parts.count, bytes);
}

/* A receive is posted long before it is needed, so the watchdog is not told of it. */
tally_status pipeline_message_receive(pipeline_message *m, tally_comm *c, int from,
                                      int tag, void *p, size_t most)
{
    const message_parts parts = divide(c, from, most);

    for (size_t k = 0; k < parts.count; k++) {
        const tally_span s = part_of(parts, k, most);

        TALLY_TRY(
            tally_irecv(c, from, tag, (char *)p + s.first, s.count, &m->parts[k]));
    }
    return start(m, c, NULL, parts.count, most);
}

size_t pipeline_message_bytes(const pipeline_message *m)
{
    size_t bytes = 0;

    for (size_t k = 0; k < m->task.request_count; k++)
        bytes += m->parts[k].bytes;
    return bytes;
}

bool pipeline_message_is_under_way(const pipeline_message *m)
{
    if (!m->task.comm) return false;
    tally_progress_enter(m->task.comm);
    const bool done = m->task.done;

    tally_progress_leave(m->task.comm);
    return !done;
}

tally_status pipeline_message_wait(pipeline_message *m)
{
    return m->task.comm ? tally_task_wait(&m->task) : TALLY_OK;
}

void pipeline_message_close(pipeline_message *m)
{
    tally_task_drop(&m->task);
    *m = (pipeline_message){0};
}
