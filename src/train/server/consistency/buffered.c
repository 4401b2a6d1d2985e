/* buffered.c — BASGD: asynchronous SGD that tolerates Byzantine workers.
 *
 *     on a push of m    h_b <- the mean of the gradients in m's buffer b, with g_m
 *     no h_b is empty   w <- w updated by aggregate(h_1, ..., h_B);  empty all buffers
 *     on a timeout      empty all buffers, and reassign them to the active workers
 *
 * Yang and Li, BASGD: Buffered Asynchronous SGD for Byzantine Learning, ICML 2021,
 * arXiv:2003.00937.  A Byzantine worker can corrupt only its own buffer.
 *
 * A round lasts until the buffers are emptied.  It times out when most workers have pushed
 * `interval` times: a replay repeats that, and a minority cannot cause it.  A worker that
 * has pushed as often waits for the end of the round, so that it does not use up the data.
 *
 * With fewer active workers than buffers, an update aggregates only the filled buffers,
 * but never fewer than the aggregate's condition allows.  A rejected push or a lost worker
 * is a fault: its buffer is left out if possible, and is otherwise infinitely distant.
 *
 * State: B + 1 slices, whose batches a resume computes again. */

#include "base/scalar.h"
#include "base/text.h"
#include "kernels/vector/arrays.h"
#include "kernels/vector/ranges.h"
#include "parallel/aggregate/aggregate.h"
#include "parallel/plugin/context.h"
#include "train/server/store/store.h"
#include "train/synchronous/report.h"

#include <math.h>

typedef struct buffered {
    uint64_t buffers, interval;
} buffered;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, buffered, buffers, "0", NULL,
                 "number of buffers, which --aggregate combines; 0: one per worker"),
    TALLY_OPTION(COUNT, buffered, interval, "2", "[2, 1e9]",
                 "reassign the buffers when most workers have pushed this often "
                 "without an update"),
    TALLY_END,
};

typedef struct buffer {
    tally_real *mean;
    uint64_t pushes, gradients; /* of this round: all pushes, and the accepted ones */
} buffer;

typedef struct assignment {
    size_t buffer;
    uint64_t pushes;    /* of this round */
    bool pushed_before; /* in the previous round */
    bool is_active;     /* an update waits for it */
} assignment;

typedef struct basgd {
    tally_aggregate aggregate;
    size_t min_rows; /* that satisfy the aggregate's condition */
    uint64_t interval;
    size_t count;
    buffer *buffers;
    assignment *workers;
    tally_real *values; /* the buffers, then their aggregate */
    tally_real **rows;  /* the aggregate's input */
} basgd;

/* ---- rounds ---- */

/* Workers that are not lost and have pushed at least so often in this round. */
static size_t count_workers(const tally_store *s, uint64_t pushes)
{
    const basgd *b = s->inner;
    size_t count = 0;

    for (int m = 0; m < s->count; m++)
        count += s->clients[m].presence != LOST && b->workers[m].pushes >= pushes;
    return count;
}

/* The number of buffers that an update waits for. */
static size_t quorum(const tally_store *s)
{
    const basgd *b = s->inner;
    const size_t present = (size_t)tally_store_present(s);
    const size_t safe = tally_max(present / 2 + 1, tally_min(b->min_rows, present));
    size_t active = 0;

    for (int m = 0; m < s->count; m++)
        active += b->workers[m].is_active;
    return tally_min(b->count, tally_max(active, safe));
}

static bool is_complete(const tally_store *s)
{
    const basgd *b = s->inner;
    size_t filled = 0;

    for (size_t k = 0; k < b->count; k++)
        filled += b->buffers[k].pushes > 0;
    return filled >= quorum(s);
}

static bool has_timed_out(const tally_store *s)
{
    const basgd *b = s->inner;

    for (int m = 0; m < s->count; m++)
        if (b->workers[m].is_active && s->clients[m].presence == LOST) return true;
    return 2 * count_workers(s, b->interval) > (size_t)tally_store_present(s);
}

/* Active workers take shared buffers in turn, and the others follow them.  A buffer of
 * its own stays with a worker, since the aggregate may have a weight for it. */
static void assign_buffers(basgd *b, size_t workers)
{
    size_t turn = 0;

    for (int active = 1; active >= 0; active--)
        for (size_t m = 0; m < workers; m++)
            if (b->workers[m].is_active == active)
                b->workers[m].buffer = b->count == workers ? m : turn++ % b->count;
}

/* A worker that has kept up for two rounds is active again. */
static void begin_round(tally_store *s)
{
    basgd *b = s->inner;

    tally_vector_zero(b->count * s->slice.count, b->values);
    for (size_t k = 0; k < b->count; k++)
        b->buffers[k].pushes = b->buffers[k].gradients = 0;
    for (int m = 0; m < s->count; m++) {
        assignment *a = &b->workers[m];

        if (a->pushes && a->pushed_before && s->clients[m].presence != LOST)
            a->is_active = true;
        a->pushed_before = a->pushes > 0;
        a->pushes = 0;
    }
    assign_buffers(b, (size_t)s->count);
}

/* ---- updates ---- */

/* Fills b->rows and returns their number.  *padding <- those without a gradient. */
static size_t select_rows(basgd *b, size_t length, size_t *padding)
{
    const tally_real absent = b->aggregate.ops->robust ? (tally_real)INFINITY : 0;
    size_t count = 0, skipped = 0;

    *padding = 0;
    for (size_t k = 0; k < b->count; k++) {
        const buffer *h = &b->buffers[k];

        if (!h->gradients && b->count - skipped > b->min_rows) {
            skipped++;
            continue;
        }
        for (size_t i = 0; !h->gradients && i < length; i++)
            h->mean[i] = absent;
        *padding += !h->gradients;
        b->rows[count++] = h->mean;
    }
    return count;
}

/* There is no update if more buffers are faulty than the aggregate can drop. */
static tally_status update(tally_store *s)
{
    basgd *b = s->inner;
    const size_t length = s->slice.count;
    tally_real *g = b->values + b->count * length;
    tally_aggregate fewer = b->aggregate;
    size_t padding;

    fewer.n = select_rows(b, length, &padding);
    if (padding == fewer.n) return TALLY_OK;
    const tally_rows rows = {.n = fewer.n,
                             .first = s->slice.first,
                             .count = length,
                             .step = s->version,
                             .at = b->rows,
                             .sum = tally_rows_unsharded};

    TALLY_TRY(tally_aggregate_combine(&fewer, rows, g));
    if (padding && !tally_all_finite(g, length)) return TALLY_OK;
    if (b->aggregate.ops->remember)
        b->aggregate.ops->remember(&b->aggregate, s->slice, g - s->slice.first);
    return tally_store_update(s, g);
}

/* Counts a push, accepted or not, and ends the round if that is due. */
static tally_status count_push(tally_store *s, tally_client *p)
{
    basgd *b = s->inner;
    assignment *own = &b->workers[p - s->clients];

    own->pushes++;
    b->buffers[own->buffer].pushes++;
    const bool timed_out = !is_complete(s) && has_timed_out(s);

    for (int m = 0; timed_out && m < s->count; m++)
        b->workers[m].is_active =
            b->workers[m].pushes && s->clients[m].presence != LOST;
    if (is_complete(s))
        TALLY_TRY(update(s));
    else if (!timed_out || count_workers(s, 1) < quorum(s))
        return TALLY_OK; /* no other assignment would fill enough buffers */
    begin_round(s);
    return TALLY_OK;
}

typedef struct running_mean {
    const tally_real *g;
    tally_real *mean, share;
} running_mean;

static void update_mean(const void *context, size_t first, size_t end)
{
    const running_mean c = *(const running_mean *)context;

    for (size_t i = first; i < end; i++)
        c.mean[i] = (1 - c.share) * c.mean[i] + c.share * c.g[i];
}

static tally_status arrive(tally_store *s, tally_client *p)
{
    basgd *b = s->inner;
    buffer *h = &b->buffers[b->workers[p - s->clients].buffer];
    const tally_real share = 1 / (tally_real)++h->gradients;

    tally_store_count(s, p);
    tally_share_range(s->slice.count, 1, update_mean,
                      &(running_mean){p->inbox, h->mean, share});
    return count_push(s, p);
}

/* Only server 0 makes workers wait: servers with different rounds would deadlock. */
static bool may_start(const tally_store *s, const tally_client *p)
{
    const basgd *b = s->inner;

    return !tally_store_coordinates(s) ||
           b->workers[p - s->clients].pushes < b->interval ||
           count_workers(s, b->interval) == (size_t)tally_store_present(s);
}

/* ---- open and close ---- */

static size_t find_min_rows(tally_aggregate a)
{
    if (!a.ops->check) return 1;
    do
        a.n--;
    while (a.n > 0 && a.ops->check(&a) == TALLY_OK);
    tally_error_clear();
    return a.n + 1;
}

static tally_status check(const void *chosen, int workers, const char *aggregate)
{
    const buffered *o = chosen;
    tally_aggregate a = {.n = o->buffers ? (size_t)o->buffers : (size_t)workers,
                         .bucket = 1};
    const tally_about *about;

    if (o->buffers > (uint64_t)workers)
        return TALLY_FAIL(OPTION,
                          "consistency buffered: buffers=%llu exceeds the %d worker%s; "
                          "use --consistency.buffers %d",
                          (unsigned long long)o->buffers, workers,
                          tally_text_plural((uint64_t)workers), workers);
    TALLY_TRY(
        tally_family_open(&tally_aggregate_family, aggregate, &about, &a.options));
    a.ops = (const tally_aggregate_ops *)about;
    tally_status status = a.ops->check ? a.ops->check(&a) : TALLY_OK;

    tally_options_close(about, a.options);
    return status;
}

static tally_status open(tally_store *s)
{
    const server_job *job = s->job;
    const buffered *o = job->consistency_options;
    const size_t workers = (size_t)s->count, length = s->slice.count;
    const size_t count = o->buffers ? (size_t)o->buffers : workers;

    if (!s->restored) s->version /= count; /* the updates of equally fast workers */
    basgd *b = s->inner = tally_arena_allocate(&s->arena, 1, sizeof *b);

    if (b) {
        b->count = count;
        b->interval = o->interval;
        b->values =
            tally_arena_allocate(&s->arena, count + 1, length * sizeof *b->values);
        b->rows = tally_arena_allocate(&s->arena, count, sizeof *b->rows);
        b->buffers = tally_arena_allocate(&s->arena, count, sizeof *b->buffers);
        b->workers = tally_arena_allocate(&s->arena, workers, sizeof *b->workers);
    }
    if (!b || s->arena.failed)
        return TALLY_FAIL(MEMORY, "no memory for %zu gradient buffers", count);
    for (size_t k = 0; k < count; k++)
        b->buffers[k].mean = b->values + k * length;
    for (size_t m = 0; m < workers; m++)
        b->workers[m].is_active = true;
    assign_buffers(b, workers);
    TALLY_TRY(tally_aggregate_open(&b->aggregate, job->aggregate, &job->f->layout,
                                   count, 1, job->seed));
    TALLY_TRY(plugin_attach_aggregate(
        &b->aggregate, (plugin_context){&s->coding, job->comm, &job->f->layout}));
    b->min_rows = find_min_rows(b->aggregate);
    return TALLY_OK;
}

static void close(tally_store *s)
{
    basgd *b = s->inner;

    if (b) tally_aggregate_close(&b->aggregate);
}

static const char declaration[] =
    "reads aggregate\n"
    "provides overlapped_pushes buffered_pushes\n"
    "rejects trainer.damp trainer.compensate: a buffer averages gradients of different "
    "staleness";

const tally_consistency_ops tally_consistency_buffered = {
    .about =
        {.name = "buffered",
                .brief =
             "BASGD: asynchronous SGD with a robust aggregate of buffered gradients", //
         .paper = "Yang and Li 2021, arXiv:2003.00937",
                .options = options,
                .options_size = sizeof(buffered),
                .brings = declaration},
    .check = check,
    .open = open,
    .close = close,
    .arrive = arrive,
    .may_start = may_start,
    .rejected = count_push,
};
