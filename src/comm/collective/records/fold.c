/* fold.c — gathers one record of each rank to rank 0, or reduces them in rank order.
 *
 *     up      the subtree of rank r is [r, r + w), where w is the highest power of 16 that divides
 *             r; a rank receives the records of its subtree and sends them to its parent
 *     add     rank 0: ((0 + x_0) + x_1) + ...
 *     down    the sum returns along the same tree
 *
 * A record travels at most ceil(log_16 n) hops.  Unlike in butterfly/merge.c, a sum that rounds has
 * the bits of a loop over the ranks. */

#include "comm/collective/records/fold.h"

#include "comm/comm.h"
#include "comm/progress.h"

#include <stdlib.h>
#include <string.h>

enum { RADIX = 16 };

enum { FROM_CHILDREN, WITH_PARENT, TO_CHILDREN, FINISHED };

/* ---- the tree ---- */

static int64_t width_of(int rank, int size)
{
    int64_t width = 1;

    while (width < size && rank % (width * RADIX) == 0)
        width *= RADIX;
    return width;
}

/* The rank after the subtree of `rank`.  The subtrees of the children follow each other. */
static int end_of(int rank, int size)
{
    const int64_t end = rank + width_of(rank, size);

    return end < size ? (int)end : size;
}

static size_t count_children(int rank, int size)
{
    size_t count = 0;

    for (int r = rank + 1; r < end_of(rank, size); r = end_of(r, size))
        count++;
    return count;
}

static size_t subtree_bytes(const tally_record_fold *f, int rank)
{
    return (size_t)(end_of(rank, f->task.comm->size) - rank) * f->record;
}

/* ---- the phases ---- */

static void add_all(const tally_record_fold *f, const unsigned char *records)
{
    memset(f->sum, 0, f->record);
    for (int r = 0; r < f->task.comm->size; r++)
        f->add(f->context, f->sum, records + (size_t)r * f->record);
}

static tally_status start_with_children(tally_record_fold *f)
{
    tally_comm *c = f->task.comm;
    tally_request *request = f->task.requests;

    for (int r = c->rank + 1; r < end_of(c->rank, c->size); r = end_of(r, c->size)) {
        if (f->phase == FROM_CHILDREN)
            TALLY_TRY(tally_irecv(c, r, f->task.tag,
                                  f->records + (size_t)(r - c->rank) * f->record,
                                  subtree_bytes(f, r), request++));
        else
            TALLY_TRY(tally_isend(c, r, f->task.tag + 1, f->sum, f->record, request++));
    }
    return TALLY_OK;
}

static tally_status start_with_parent(tally_record_fold *f)
{
    tally_comm *c = f->task.comm;
    tally_request *requests = f->task.requests;
    const int parent = c->rank - (int)(c->rank % (width_of(c->rank, c->size) * RADIX));

    if (c->rank == 0) {
        if (f->add) add_all(f, f->records);
        return TALLY_OK;
    }
    if (f->add)
        TALLY_TRY(
            tally_irecv(c, parent, f->task.tag + 1, f->sum, f->record, &requests[1]));
    return tally_isend(c, parent, f->task.tag, f->records, subtree_bytes(f, c->rank),
                       &requests[0]);
}

static tally_status advance(tally_task *t)
{
    tally_record_fold *f = (tally_record_fold *)t;

    for (;;) {
        for (bool done; t->oldest < t->request_count; t->oldest++) {
            TALLY_TRY(tally_test(t->comm, &t->requests[t->oldest], &done, NULL));
            if (!done) return TALLY_OK;
        }
        t->oldest = 0;
        if (++f->phase == (f->add ? FINISHED : TO_CHILDREN)) break;
        TALLY_TRY(f->phase == WITH_PARENT ? start_with_parent(f)
                                          : start_with_children(f));
    }
    t->done = true;
    return TALLY_OK;
}

/* ---- the collective ---- */

static bool uses_all_gather(const tally_record_fold *f)
{
    return f->add && f->task.comm->size <= TALLY_MAX_ALL_GATHER_RANKS;
}

tally_status tally_fold_open(tally_record_fold *f, tally_comm *c, int number,
                             size_t record, tally_fold_function *add,
                             const void *context)
{
    const size_t count = count_children(c->rank, c->size) + 2;

    *f = (tally_record_fold){.add = add, .context = context, .record = record};
    f->task = (tally_task){.comm = c,
                           .advance = advance,
                           .in_order = true,
                           .what = add ? "all-reduce of" : "gather of",
                           .unit = "bytes",
                           .tag = TALLY_TAG(TALLY_CONTROL, 2 * number),
                           .amount = record,
                           .done = true};
    if (add && !(f->sum = tally_allocate(1, record)))
        return TALLY_FAIL(MEMORY, "no memory for a record of %zu bytes", record);
    if (uses_all_gather(f))
        return tally_gather_open(&f->all_gather, c, TALLY_CONTROL, number, record);
    f->records = tally_allocate(1, subtree_bytes(f, c->rank));
    f->task.requests = calloc(count, sizeof *f->task.requests);
    if (!f->records || !f->task.requests)
        return TALLY_FAIL(MEMORY, "no memory for %zu bytes of records",
                          subtree_bytes(f, c->rank));
    f->task.request_count = count;
    return tally_task_open(&f->task);
}

void tally_fold_close(tally_record_fold *f)
{
    tally_gather_close(&f->all_gather);
    if (f->task.request_count) tally_task_drop(&f->task);
    free(f->task.requests);
    free(f->records);
    free(f->sum);
    *f = (tally_record_fold){0};
}

tally_status tally_fold_start(tally_record_fold *f, const void *mine)
{
    if (uses_all_gather(f)) return tally_gather_start(&f->all_gather, mine);
    memcpy(f->records, mine, f->record);
    f->phase = FROM_CHILDREN - 1;
    return tally_task_start(&f->task);
}

tally_status tally_fold_wait(tally_record_fold *f)
{
    if (!uses_all_gather(f)) return tally_task_wait(&f->task);
    TALLY_TRY(tally_gather_wait(&f->all_gather));
    add_all(f, f->all_gather.all);
    return TALLY_OK;
}

tally_transfer tally_fold_cost(const tally_network *net, size_t record)
{
    tally_transfer t = {.bytes = (double)record};

    if (net->ranks <= TALLY_MAX_ALL_GATHER_RANKS) return tally_cost_gather(net, record);
    for (int64_t width = 1; width < net->ranks; width *= RADIX) {
        const int64_t subtrees = (net->ranks + width - 1) / width;
        const double children = (double)(subtrees < RADIX ? subtrees : RADIX) - 1;
        const double up = (double)width * (double)record;

        t.seconds +=
            tally_hop_seconds(tally_hop_of(net, 1, net->ranks, children, up), 1) +
            tally_hop_seconds(
                tally_hop_of(net, 1, net->ranks, children, (double)record), 1);
        t.bytes += (double)record * children / (children + 1);
    }
    t.local = t.bytes * tally_local_fraction(net, 1, RADIX);
    t.messages = 2 * (1 - tally_local_fraction(net, 1, RADIX));
    return t;
}

/* ---- blocking ---- */

/* Under one lock, so that the progress thread is not woken. */
static tally_status run(tally_record_fold *f, const void *mine)
{
    TALLY_SCOPED_PROGRESS(f->task.comm);
    TALLY_TRY(tally_fold_start(f, mine));
    return tally_fold_wait(f);
}

tally_status tally_fold_record(tally_comm *c, void *record, size_t bytes,
                               tally_fold_function *add, const void *context)
{
    tally_record_fold f;
    tally_status status = tally_fold_open(&f, c, TALLY_OWN_GATHER, bytes, add, context);

    if (!status) status = run(&f, record);
    if (!status && f.sum) memcpy(record, f.sum, bytes);
    tally_fold_close(&f);
    return status;
}

static void add_doubles(const void *count, void *sum, const void *record)
{
    for (size_t i = 0; i < *(const size_t *)count; i++)
        ((double *)sum)[i] += ((const double *)record)[i];
}

tally_status tally_fold_doubles(tally_comm *c, double *values, size_t count)
{
    return tally_fold_record(c, values, count * sizeof *values, add_doubles, &count);
}

tally_status tally_gather_to_root(tally_comm *c, const void *mine, size_t bytes,
                                  void *all)
{
    tally_record_fold f;
    tally_status status = tally_fold_open(&f, c, TALLY_OWN_GATHER, bytes, NULL, NULL);

    if (!status) status = run(&f, mine);
    void *records = !status && c->rank == 0 ? f.records : NULL;

    if (records) f.records = NULL;
    memcpy(all, &records, sizeof records);
    tally_fold_close(&f);
    return status;
}
