/* buffers.c — the model's buffers under the parameter server: server 0 owns them.
 *
 * A push carries b, the worker's buffers after its gradients.  The server's B becomes:
 *
 *     synchronous     the mean of b over the step's parts, in their order, with the
 *                     lowest of their loss scales.  Every reply carries B.
 *     asynchronous    B + (b - B) / workers, with the loss scale of b.  Only the first
 *                     reply and those to a rejected push carry B; otherwise the worker
 *                     continues from b, since B lags one push of every worker behind.
 *
 * Only an accepted push changes B, and B is what is evaluated and saved.  So bsp does
 * not depend on the order of arrival, and resumes bit for bit.  State: B, and three
 * copies of it per worker.  Sent: the buffers once or twice per push.  run/training/statistics.c
 * replaces asynchronous statistics before they are evaluated or saved. */

#include "model/buffers.h"

#include "model/loss_scaling.h"
#include "train/server/store/serve.h"
#include "train/synchronous/report.h"

#include <string.h>

static size_t length_of(const tally_store *s)
{
    return s->job->f->kept.length;
}

static size_t bytes_of(const tally_store *s)
{
    return length_of(s) * sizeof *s->buffers;
}

tally_status tally_store_open_buffers(tally_store *s)
{
    size_t length = length_of(s), workers = (size_t)s->count;

    if (length == 0 || s->index > 0) return TALLY_OK;
    s->buffers = tally_arena_allocate(&s->arena, 1 + 2 * workers, bytes_of(s));
    s->part_has_buffers = tally_arena_allocate(&s->arena, workers, sizeof(bool));
    for (tally_client *p = s->clients; p < s->clients + workers; p++)
        for (int k = 0; k < p->capacity; k++)
            p->assignments[k].buffers_sent =
                tally_arena_allocate(&s->arena, 1, bytes_of(s));
    TALLY_TRY(tally_arena_check(&s->arena, "the buffers of %d workers", s->count));
    tally_buffers_save(s->job->f, s->buffers);
    s->part_buffers = s->buffers + length;
    for (size_t m = 0; m < workers; m++)
        s->clients[m].buffers_pushed = s->part_buffers + (workers + m) * length;
    return TALLY_OK;
}

/* ---- messages ---- */

tally_status tally_store_expect_buffers(tally_store *s, tally_client *p)
{
    if (!s->buffers) return TALLY_OK;
    p->buffers_due = true;
    return tally_server_receive(s->job, p->rank, TAG_BUFFERS_PUSHED, p->buffers_pushed,
                                bytes_of(s), &p->buffers_in);
}

/* A message without bytes tells the worker to keep its own. */
tally_status tally_store_send_buffers(tally_store *s, const tally_client *p,
                                      tally_assignment *a)
{
    if (!s->buffers) return TALLY_OK;
    size_t bytes = p->keeps_buffers ? 0 : bytes_of(s);

    memcpy(a->buffers_sent, s->buffers, bytes);
    return tally_server_send(s->job, p->rank, TAG_BUFFERS_REPLIED, a->buffers_sent,
                             bytes, &a->sends[SEND_BUFFERS]);
}

void tally_store_take_buffers(tally_store *s, tally_client *p, size_t bytes)
{
    p->buffers_due = false;
    if (bytes != bytes_of(s)) p->complete = false;
}

bool tally_store_buffers_are_finite(const tally_store *s, const tally_client *p)
{
    return !s->buffers || tally_all_finite(p->buffers_pushed, length_of(s));
}

/* ---- updates ---- */

void tally_store_move_buffers(tally_store *s, tally_client *p)
{
    if (!s->buffers) return;
    size_t statistics = tally_buffers_statistics(s->job->f);

    for (size_t i = 0; i < statistics; i++)
        s->buffers[i] += (p->buffers_pushed[i] - s->buffers[i]) / (tally_real)s->count;
    for (size_t i = statistics; i < length_of(s); i++)
        s->buffers[i] = p->buffers_pushed[i];
    p->keeps_buffers = true;
}

void tally_store_gather_buffers(tally_store *s, const tally_client *p, size_t part)
{
    if (!s->buffers) return;
    memcpy(s->part_buffers + part * length_of(s), p->buffers_pushed, bytes_of(s));
    s->part_has_buffers[part] = true;
}

/* Whether b is the result of more overflows, or of a later one, than `other`. */
static bool scales_lower(const tally_real *b, const tally_real *other)
{
    if (b[SCALING_SCALE] < other[SCALING_SCALE]) return true;
    if (b[SCALING_SCALE] > other[SCALING_SCALE]) return false;
    return b[SCALING_IN_RANGE] < other[SCALING_IN_RANGE];
}

/* A running mean, which is exact where all parts agree. */
void tally_store_average_buffers(tally_store *s)
{
    if (!s->buffers) return;
    size_t length = length_of(s), statistics = tally_buffers_statistics(s->job->f);
    tally_real *scale = s->buffers + statistics;
    int seen = 0;

    for (size_t part = 0; part < (size_t)s->count; part++) {
        const tally_real *b = s->part_buffers + part * length;

        if (!s->part_has_buffers[part]) continue;
        s->part_has_buffers[part] = false;
        if (++seen == 1) memcpy(s->buffers, b, bytes_of(s));
        for (size_t i = 0; i < statistics; i++)
            s->buffers[i] += (b[i] - s->buffers[i]) / (tally_real)seen;
        if (statistics < length && scales_lower(b + statistics, scale))
            memcpy(scale, b + statistics, SCALING_VALUES * sizeof *scale);
    }
}

tally_status tally_store_publish_buffers(tally_store *s)
{
    const server_job *job = s->job;

    if (s->buffers) tally_buffers_restore(job->f, s->buffers);
    if (s->servers == 1 || length_of(s) == 0) return TALLY_OK;
    return comm_broadcast(s->group, 0, job->f->buffers, bytes_of(s));
}
