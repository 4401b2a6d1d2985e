/* merge.c — a non-blocking all-reduce of one small record: recursive doubling with radix k.
 *
 *     the n ranks are spread evenly over the 2^ceil(log2 n) leaves of a binary tree
 *     a round of width W = 1, k, k^2, ...: each rank has the record of its subtree of W leaves,
 *         receives those of the k - 1 subtrees beside it, and merges all k in pairs
 *
 * Subtrees of one width differ by at most one rank, so a rank sends at most two messages to each,
 * and any n takes ceil(log_k n) hops.  The radix follows the links. */

#include "comm/collective/butterfly/merge.h"

#include "comm/comm.h"
#include "comm/tags.h"

#include <stdlib.h>
#include <string.h>

enum { MAX_RADIX = 64, MAX_CHEAP_MESSAGES = 32 };

/* ---- the radix ---- */

static int count_leaves(int ranks)
{
    int leaves = 1;

    while (leaves < ranks)
        leaves *= 2;
    return leaves;
}

static int count_subtrees(int leaves, int width, int radix)
{
    return leaves / width < radix ? leaves / width : radix;
}

/* If the nodes are subtrees, the first rounds stay within them. */
static tally_hop hop_of_round(const tally_network *net, int width, int subtrees,
                              double messages, size_t record)
{
    if (net->nodes > 1 && net->nodes < net->ranks &&
        net->ranks == count_leaves(net->ranks) && net->ranks % net->nodes == 0)
        return tally_hop_of(net, width, width * subtrees, messages, (double)record);
    return tally_hop_of(net, 1, net->ranks, messages, (double)record);
}

static tally_transfer cost_with(const tally_network *net, size_t record, int radix)
{
    const int leaves = count_leaves(net->ranks);
    const double filled = (double)net->ranks / leaves;
    tally_transfer t = {0};

    for (int width = 1; width < leaves; width *= radix) {
        const int subtrees = count_subtrees(leaves, width, radix);
        const double messages = subtrees * (width == 1 ? filled : 1) - 1;

        t.seconds +=
            tally_hop_seconds(hop_of_round(net, width, subtrees, messages, record), 1);
        t.bytes += messages * (double)record;
        t.local += messages * (double)record *
                   tally_local_fraction(net, width,
                                        width * count_subtrees(leaves, width, radix));
    }
    return t;
}

/* The bytes of a step wait behind these messages, so many of them must save much time. */
static int choose_radix(const tally_network *net, size_t record)
{
    int best = 2;

    for (int radix = 4; net->known && radix <= MAX_RADIX; radix *= 2) {
        const tally_transfer t = cost_with(net, record, radix);
        const double usual = cost_with(net, record, best).seconds;

        if (t.bytes <= MAX_CHEAP_MESSAGES * (double)record
                ? t.seconds < 0.9 * usual
                : tally_cost_saves(t.seconds, usual))
            best = radix;
    }
    return best;
}

tally_transfer tally_merge_cost(const tally_network *net, size_t record)
{
    return cost_with(net, record, choose_radix(net, record));
}

/* ---- a round ---- */

/* This rank's subtree, among all of the current width. */
static int own_subtree(const tally_merge *m)
{
    const tally_comm *c = m->task.comm;

    return (int)((int64_t)c->rank * m->leaves / c->size) / m->width;
}

static int first_rank(const tally_merge *m, int subtree)
{
    return (int)(((int64_t)subtree * m->width * m->task.comm->size + m->leaves - 1) /
                 m->leaves);
}

/* Only a single leaf can be empty. */
static int count_ranks(const tally_merge *m, int subtree)
{
    return first_rank(m, subtree + 1) - first_rank(m, subtree);
}

static void *part(const tally_merge *m, int index)
{
    return m->parts + (size_t)index * m->record;
}

/* Between rounds, part 0 is the record of this rank's subtree. */
static tally_status start_round(tally_merge *m)
{
    tally_comm *c = m->task.comm;
    tally_request *r = m->task.requests;
    const int count = count_subtrees(m->leaves, m->width, m->radix);
    const int own = own_subtree(m), place = c->rank - first_rank(m, own);
    const void *mine = memmove(part(m, own % count), m->parts, m->record);

    for (int k = 1; k < count; k++) {
        const int other = own / count * count + (own + count - k) % count;
        const int first = first_rank(m, other), ranks = count_ranks(m, other);

        if (ranks == 0) continue;
        TALLY_TRY(tally_irecv(c, first + place % ranks, m->task.tag,
                              part(m, other % count), m->record, r++));
        for (int to = place; to < ranks; to += count_ranks(m, own))
            TALLY_TRY(tally_isend(c, first + to, m->task.tag, mine, m->record, r++));
    }
    return TALLY_OK;
}

static void end_round(const tally_merge *m)
{
    const int count = count_subtrees(m->leaves, m->width, m->radix);
    const int first = own_subtree(m) / count * count;

    for (int step = 1; step < count; step *= 2)
        for (int i = 0; i < count; i += 2 * step) {
            if (step == 1 && count_ranks(m, first + i) == 0)
                memcpy(part(m, i), part(m, i + 1), m->record);
            else if (step > 1 || count_ranks(m, first + i + 1) > 0)
                m->function(part(m, i), part(m, i + step));
        }
}

static tally_status advance(tally_task *t)
{
    tally_merge *m = (tally_merge *)t;

    for (;;) {
        for (bool done; t->oldest < t->request_count; t->oldest++) {
            TALLY_TRY(tally_test(t->comm, &t->requests[t->oldest], &done, NULL));
            if (!done) return TALLY_OK;
        }
        t->oldest = 0;
        if (m->width) end_round(m);
        m->width = m->width ? m->width * m->radix : 1;
        if (m->width >= m->leaves) break;
        TALLY_TRY(start_round(m));
    }
    t->done = true;
    return TALLY_OK;
}

/* ---- the collective ---- */

tally_status tally_merge_open(tally_merge *m, tally_comm *c, tally_channel channel,
                              int number, size_t record, tally_merge_function *function)
{
    const tally_network net = tally_network_of(c);
    const int radix = choose_radix(&net, record);
    const size_t count = 3 * (size_t)(radix - 1);
    tally_request *requests = calloc(count, sizeof *requests);

    *m = (tally_merge){.function = function,
                       .record = record,
                       .parts = tally_allocate((size_t)radix, record),
                       .radix = radix,
                       .leaves = count_leaves(c->size)};
    m->task = (tally_task){.comm = c,
                           .advance = advance,
                           .requests = requests,
                           .request_count = requests ? count : 0,
                           .in_order = true,
                           .what = "all-reduce of",
                           .unit = "bytes",
                           .tag = TALLY_TAG(channel, 2 * number),
                           .amount = record,
                           .done = true};
    if (!m->parts || !requests)
        return TALLY_FAIL(MEMORY, "no memory for %d records of %zu bytes", radix,
                          record);
    return tally_task_open(&m->task);
}

void tally_merge_close(tally_merge *m)
{
    tally_task_drop(&m->task);
    free(m->task.requests);
    free(m->parts);
    *m = (tally_merge){0};
}

tally_status tally_merge_start(tally_merge *m, const void *mine)
{
    memcpy(m->parts, mine, m->record);
    m->width = 0;
    return tally_task_start(&m->task);
}

tally_status tally_merge_wait(tally_merge *m, void *result)
{
    TALLY_TRY(tally_task_wait(&m->task));
    memcpy(result, m->parts, m->record);
    return TALLY_OK;
}

static void keep_larger(void *left, const void *right)
{
    uint64_t *a = left;
    const uint64_t *b = right;

    if (*b > *a) *a = *b;
}

static void keep_smaller_of_pair(void *left, const void *right)
{
    uint64_t a[2], b[2];

    memcpy(a, left, sizeof a);
    memcpy(b, right, sizeof b);
    for (size_t i = 0; i < 2; i++)
        if (b[i] < a[i]) a[i] = b[i];
    memcpy(left, a, sizeof a);
}

tally_status tally_merge_record(tally_comm *c, void *value, size_t bytes,
                                tally_merge_function *function)
{
    tally_merge m;
    tally_status status =
        tally_merge_open(&m, c, TALLY_CONTROL, MERGE_MAX_NUMBER, bytes, function);

    if (!status) status = tally_merge_start(&m, value);
    if (!status) status = tally_merge_wait(&m, value);
    tally_merge_close(&m);
    return status;
}

tally_status tally_merge_max(tally_comm *c, uint64_t *value)
{
    return tally_merge_record(c, value, sizeof *value, keep_larger);
}

tally_status tally_merge_min_pair(tally_comm *c, uint64_t values[2])
{
    return tally_merge_record(c, values, 2 * sizeof *values, keep_smaller_of_pair);
}
