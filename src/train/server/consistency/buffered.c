/* buffered.c — BASGD: asynchronous SGD that tolerates Byzantine workers.
 *
 *     on a push of m    h_b <- the mean of the gradients in buffer b = m mod B, with g_m
 *     no h_b is empty   w <- w updated by aggregate(h_1, ..., h_B);  empty all buffers
 *
 * Yang and Li, BASGD: Buffered Asynchronous SGD for Byzantine Learning, ICML 2021,
 * arXiv:2003.00937.  No worker waits, and a Byzantine worker can corrupt only its own
 * buffer, however often it pushes.
 *
 * Buffers are reassigned when a worker is lost or returns, rather than after a fixed
 * interval.  A rejected push, and a buffer without a worker, count as a zero gradient, so
 * that neither blocks the update.  State: B + 1 slices, which a resume empties. */

#include "parallel/aggregate/aggregate.h"
#include "train/server/server.h"

#include <string.h>

typedef struct buffered {
    uint64_t buffers;
} buffered;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, buffered, buffers, "0", NULL,
                 "number of buffers, which --aggregate combines; 0: one per worker"),
    TALLY_END,
};

typedef struct buffers {
    tally_aggregate aggregate;
    size_t count;
    tally_real *values; /* the buffers, then their aggregate */
    tally_real **h;     /* where each buffer begins */
    uint64_t *held;     /* gradients in each buffer */
} buffers;

/* Workers that are not lost take the buffers in turn. */
static size_t buffer_of(const tally_store *s, const tally_client *p)
{
    size_t before = 0;

    for (const tally_client *q = s->clients; q < p; q++)
        before += q->presence != LOST;
    return before % ((const buffers *)s->inner)->count;
}

static tally_status update_if_full(tally_store *s)
{
    buffers *b = s->inner;
    const size_t n = s->slice.count, present = (size_t)tally_store_present(s);
    tally_real *g = b->values + b->count * n;
    const tally_rows rows = {b->count,   s->slice.first, n,
                             s->version, b->h,           tally_rows_unsharded};

    for (size_t k = 0; k < b->count && k < present; k++)
        if (b->held[k] == 0) return TALLY_OK;
    TALLY_TRY(tally_aggregate_combine(&b->aggregate, rows, g));
    if (b->aggregate.ops->remember)
        b->aggregate.ops->remember(&b->aggregate, s->slice, g - s->slice.first);
    memset(b->values, 0, b->count * n * sizeof *g);
    memset(b->held, 0, b->count * sizeof *b->held);
    return tally_store_update(s, g);
}

static tally_status add_to_buffer(tally_store *s, const tally_client *p)
{
    buffers *b = s->inner;
    const size_t k = buffer_of(s, p);
    const tally_real share = 1 / (tally_real)++b->held[k];
    tally_real *h = b->h[k];

    for (size_t i = 0; i < s->slice.count; i++)
        h[i] = (1 - share) * h[i] + share * p->inbox[i];
    return update_if_full(s);
}

static tally_status arrive(tally_store *s, tally_client *p)
{
    tally_store_count(s, p);
    return add_to_buffer(s, p);
}

static tally_status rejected(tally_store *s, tally_client *p)
{
    memset(p->inbox, 0, s->slice.count * sizeof *p->inbox);
    return add_to_buffer(s, p);
}

static tally_status open(tally_store *s)
{
    const server_job *job = s->job;
    const uint64_t wanted = ((const buffered *)job->consistency_options)->buffers;
    const size_t count = wanted ? (size_t)wanted : (size_t)s->count;

    if (wanted > (uint64_t)s->count)
        return TALLY_FAIL(OPTION,
                          "consistency buffered: buffers=%llu exceeds the %d workers",
                          (unsigned long long)wanted, s->count);
    s->version /= count; /* after a resume: the updates of equally fast workers */
    buffers *b = s->inner = tally_arena_allocate(&s->arena, 1, sizeof *b);

    if (b) {
        b->count = count;
        b->values = tally_arena_allocate(&s->arena, count + 1,
                                         s->slice.count * sizeof *b->values);
        b->h = tally_arena_allocate(&s->arena, count, sizeof *b->h);
        b->held = tally_arena_allocate(&s->arena, count, sizeof *b->held);
    }
    if (!b || s->arena.failed)
        return TALLY_FAIL(MEMORY, "no memory for %zu gradient buffers", count);
    for (size_t k = 0; k < count; k++)
        b->h[k] = b->values + k * s->slice.count;
    return tally_aggregate_open(&b->aggregate, job->aggregate, &job->f->layout, count,
                                1, job->seed);
}

static void close(tally_store *s)
{
    buffers *b = s->inner;

    if (b) tally_aggregate_close(&b->aggregate);
}

static const char declaration[] =
    "reads aggregate\n"
    "rejects trainer.damp trainer.compensate: a buffer averages gradients of different "
    "staleness; remove damp and compensate";

const tally_consistency_ops tally_consistency_buffered = {
    .about =
        {.name = "buffered",
                .brief =
             "BASGD: asynchronous SGD with a robust aggregate of buffered gradients", .paper = "Yang and Li 2021, arXiv:2003.00937",
                .options = options,
                .options_size = sizeof(buffered),
                .brings = declaration},
    .open = open,
    .close = close,
    .arrive = arrive,
    .rejected = rejected,
};
