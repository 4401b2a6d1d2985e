/* merge.c — a non-blocking all-reduce of one small record: recursive doubling with radix k between
 * groups of ranks.
 *
 *     1   the first rank of a group, its leader, receives the group's records and merges them in pairs
 *     2   the g leaders are spread evenly over the 2^ceil(log2 g) leaves of a binary tree;
 *         a round of width W = 1, k, k^2, ...: each has the record of its subtree of W leaves,
 *         receives those of the k - 1 subtrees beside it, and merges all k in pairs
 *     3   a leader sends the result to its group
 *
 * A group is one rank, unless several hosts have several.  Then it is a subtree of the same tree over
 * all ranks, of at most a host's size, which keeps the order of the merges; or, on request, a host.
 *
 * Subtrees of one width differ by at most one leader, so each sends at most two messages to another,
 * and any g takes ceil(log_k g) hops.  The radix follows the links and the size of the record. */

#include "comm/collective/butterfly/merge.h"

#include "base/scalar.h"
#include "comm/nodes.h"
#include "comm/progress.h"
#include "comm/tags.h"
#include "comm/two_level.h"

#include <stdlib.h>
#include <string.h>

enum { MAX_RADIX = 64, MAX_CHEAP_MESSAGES = 32 };

enum { STARTED, WITHIN_GROUP, BETWEEN_GROUPS, RETURNING };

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

static tally_transfer cost_with(const tally_network *net, size_t record, int radix)
{
    const int leaves = count_leaves(net->ranks);
    const double filled = (double)net->ranks / leaves;
    tally_transfer t = {0};

    for (int width = 1; width < leaves; width *= radix) {
        const int subtrees = count_subtrees(leaves, width, radix);
        const double messages = subtrees * (width == 1 ? filled : 1) - 1;

        t.seconds += tally_hop_seconds(
            tally_hop_of(net, 1, net->ranks, messages, (double)record), 1);
        t.bytes += messages * (double)record;
    }
    t.local = net->nodes > 1 ? 0 : t.bytes;
    t.messages = record ? (t.bytes - t.local) / (double)record : 0;
    return t;
}

/* The bytes of a step wait behind these messages, so many of them must save much time. */
static int choose_radix(const tally_network *net, size_t record, size_t max_radix)
{
    int best = 2;

    for (int radix = 4;
         net->known && (size_t)radix <= tally_min(max_radix, MAX_RADIX) &&
         radix < 2 * net->ranks;
         radix *= 2) {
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
    tally_network leaders = *net;

    if (net->nodes > 1) leaders.ranks = net->nodes;
    const tally_transfer t =
        cost_with(&leaders, record, choose_radix(&leaders, record, MAX_RADIX));
    const double members = (double)net->ranks / leaders.ranks,
                 local = 2 * (members - 1) * (double)record;
    const tally_hop hop =
        tally_hop_of(net, 1, net->nodes > 1 ? tally_ranks_per_node(net) : 1,
                     members - 1, (double)record);

    return (tally_transfer){t.seconds + 2 * tally_hop_seconds(hop, 1),
                            (t.bytes + local) / members, (t.local + local) / members,
                            t.messages / members};
}

/* ---- the trees ---- */

/* The first of `count` items in a leaf, if they are spread evenly over so many leaves. */
static int first_in(int leaf, int count, int leaves)
{
    return (int)(((int64_t)leaf * count + leaves - 1) / leaves);
}

static int leader_of(const tally_merge *m, int group)
{
    return m->hosts ? tally_nodes_rank(m->hosts, group, 0)
                    : first_in(group, m->task.comm->size, m->groups);
}

static bool is_leader(const tally_merge *m)
{
    return leader_of(m, m->group) == m->task.comm->rank;
}

/* The rank at a leaf of this group, or -1. */
static int member_at(const tally_merge *m, int index)
{
    if (m->hosts) return tally_nodes_rank(m->hosts, m->group, index);
    const int size = m->task.comm->size, leaves = m->groups * m->members,
              leaf = m->group * m->members + index, rank = first_in(leaf, size, leaves);

    return rank < first_in(leaf + 1, size, leaves) ? rank : -1;
}

/* This group's subtree, among all of the current width. */
static int own_subtree(const tally_merge *m)
{
    return (int)((int64_t)m->group * m->leaves / m->groups) / m->width;
}

/* The groups of a subtree of the current round.  Only a single leaf can be empty. */
static tally_span subtree_at(const tally_merge *m, int index)
{
    const int count = count_subtrees(m->leaves, m->width, m->radix),
              subtree = own_subtree(m) / count * count + index,
              first = first_in(subtree * m->width, m->groups, m->leaves);

    return (tally_span){
        (size_t)first,
        (size_t)(first_in((subtree + 1) * m->width, m->groups, m->leaves) - first)};
}

/* ---- merging ---- */

static void *part(const tally_merge *m, int index)
{
    return m->parts + (size_t)index * m->record;
}

static bool has_part(const tally_merge *m, int index)
{
    return m->phase == WITHIN_GROUP ? member_at(m, index) >= 0
                                    : subtree_at(m, index).count > 0;
}

static void add(double *restrict left, const double *restrict right, size_t count)
{
    for (size_t i = 0; i < count; i++)
        left[i] += right[i];
}

/* Leaves the result in part 0. */
static void merge_parts(const tally_merge *m, int count)
{
    for (int step = 1; step < count; step *= 2)
        for (int i = 0; i + step < count; i += 2 * step) {
            if (step == 1 && !has_part(m, i + 1)) continue;
            if (step == 1 && !has_part(m, i))
                memcpy(part(m, i), part(m, i + 1), m->record);
            else if (m->function)
                m->function(part(m, i), part(m, i + step));
            else
                add(part(m, i), part(m, i + step), m->record / sizeof(double));
        }
}

/* ---- messages ---- */

typedef tally_status message_function(tally_merge *m, bool is_send, int rank, int index,
                                      void *context);

static tally_status post(tally_merge *m, bool is_send, int rank, int index,
                         void *context)
{
    tally_comm *c = m->task.comm;
    tally_request *r = &m->task.requests[m->posted++];

    (void)context;
    return is_send ? tally_isend(c, rank, m->task.tag, part(m, index), m->record, r)
                   : tally_irecv(c, rank, m->task.tag, part(m, index), m->record, r);
}

/* Step 1 or step 3.  Any rank has its record in part 0 before a step or round. */
static tally_status visit_group(tally_merge *m, message_function *visit, void *context)
{
    const bool returns = m->phase == RETURNING;

    if (!is_leader(m)) return visit(m, !returns, leader_of(m, m->group), 0, context);
    for (int i = 0; i < m->members; i++) {
        const int rank = member_at(m, i);

        if (rank >= 0 && rank != m->task.comm->rank)
            TALLY_TRY(visit(m, returns, rank, returns ? 0 : i, context));
    }
    return TALLY_OK;
}

static tally_status visit_round(tally_merge *m, message_function *visit, void *context)
{
    const int count = count_subtrees(m->leaves, m->width, m->radix),
              own = own_subtree(m) % count;
    const tally_span mine = subtree_at(m, own);
    const size_t place = (size_t)m->group - mine.first;

    for (int k = 1; k < count; k++) {
        const int index = (own + count - k) % count;
        const tally_span other = subtree_at(m, index);

        if (other.count == 0) continue;
        TALLY_TRY(visit(m, false,
                        leader_of(m, (int)(other.first + place % other.count)), index,
                        context));
        for (size_t to = place; to < other.count; to += mine.count)
            TALLY_TRY(
                visit(m, true, leader_of(m, (int)(other.first + to)), own, context));
    }
    return TALLY_OK;
}

/* Moves on to the next step or round; false after the last. */
static bool next_phase(tally_merge *m)
{
    if (m->phase == RETURNING) return false;
    m->width = m->phase == BETWEEN_GROUPS ? m->width * m->radix : 1;
    m->phase = m->phase == STARTED                    ? WITHIN_GROUP
               : is_leader(m) && m->width < m->leaves ? BETWEEN_GROUPS
                                                      : RETURNING;
    return true;
}

static tally_status visit_phase(tally_merge *m, message_function *visit, void *context)
{
    return (m->phase == BETWEEN_GROUPS ? visit_round : visit_group)(m, visit, context);
}

static int count_parts(const tally_merge *m)
{
    if (m->phase == BETWEEN_GROUPS)
        return count_subtrees(m->leaves, m->width, m->radix);
    return m->phase == WITHIN_GROUP && is_leader(m) ? m->members : 1;
}

static int own_part(const tally_merge *m)
{
    if (m->phase == BETWEEN_GROUPS) return own_subtree(m) % count_parts(m);
    return count_parts(m) > 1 && member_at(m, 0) < 0;
}

static tally_status advance(tally_task *t)
{
    tally_merge *m = (tally_merge *)t;

    for (;;) {
        for (bool done; t->oldest < m->posted; t->oldest++) {
            TALLY_TRY(tally_test(t->comm, &t->requests[t->oldest], &done, NULL));
            if (!done) return TALLY_OK;
        }
        t->oldest = m->posted = 0;
        merge_parts(m, count_parts(m));
        if (!next_phase(m)) break;
        memmove(part(m, own_part(m)), m->parts, m->record);
        TALLY_TRY(visit_phase(m, post, NULL));
    }
    t->done = true;
    return TALLY_OK;
}

/* ---- the collective ---- */

static tally_status open_merge(tally_merge *m, tally_comm *c, int tag, size_t record)
{
    const int leaves = count_leaves(c->size),
              subtrees = c->nodes > 1 ? count_leaves(c->nodes) : leaves;

    m->groups = m->hosts ? m->hosts->count : subtrees < leaves ? subtrees : c->size;
    m->group = m->hosts ? m->hosts->node[c->rank]
                        : (int)((int64_t)c->rank * m->groups / c->size);
    m->members = m->hosts ? tally_nodes_width(m->hosts, m->group) : leaves / subtrees;
    m->leaves = count_leaves(m->groups);
    m->net = tally_network_of(c);
    m->net.ranks = m->groups;
    m->record = record;
    m->radix = choose_radix(&m->net, record, MAX_RADIX);
    m->capacity = (size_t)m->radix * record;
    const size_t count =
        3 * tally_min(MAX_RADIX, (size_t)m->leaves) + (size_t)m->members;
    tally_request *requests = calloc(count, sizeof *requests);

    m->task = (tally_task){.comm = c,
                           .advance = advance,
                           .requests = requests,
                           .request_count = requests ? count : 0,
                           .in_order = true,
                           .what = "all-reduce of",
                           .unit = "bytes",
                           .tag = tag,
                           .amount = record,
                           .done = true};
    const size_t parts =
        is_leader(m) ? tally_max((size_t)m->radix, (size_t)m->members) : 1;

    m->parts = tally_allocate(parts, record);
    if (!m->parts || !requests)
        return TALLY_FAIL(MEMORY, "no memory for %zu records of %zu bytes", parts,
                          record);
    return tally_task_open(&m->task);
}

tally_status tally_merge_open(tally_merge *m, tally_comm *c, tally_channel channel,
                              int number, size_t record, tally_merge_function *function)
{
    *m = (tally_merge){.function = function};
    return open_merge(m, c, TALLY_TAG(channel, 2 * number), record);
}

tally_status tally_merge_open_sum(tally_merge *m, tally_comm *c, tally_channel channel,
                                  int number, size_t max_count, bool by_hosts)
{
    *m = (tally_merge){0};
    if (by_hosts) TALLY_TRY(two_level_hosts(c, &m->hosts));
    return open_merge(m, c, TALLY_TAG(channel, 2 * number), max_count * sizeof(double));
}

void tally_merge_close(tally_merge *m)
{
    tally_task_drop(&m->task);
    free(m->task.requests);
    free(m->parts);
    *m = (tally_merge){0};
}

/* A shorter record may take a higher radix, within the same workspace. */
static void begin(tally_merge *m, size_t record)
{
    if (record != m->record)
        m->radix = choose_radix(&m->net, record, m->capacity / record);
    m->task.amount = m->record = record;
    m->phase = STARTED;
    m->posted = 0;
}

tally_status tally_merge_start(tally_merge *m, const void *mine)
{
    begin(m, m->record);
    memcpy(m->parts, mine, m->record);
    return tally_task_start(&m->task);
}

tally_status tally_merge_wait(tally_merge *m, void *result)
{
    TALLY_TRY(tally_task_wait(&m->task));
    memcpy(result, m->parts, m->record);
    return TALLY_OK;
}

/* Under one lock, so that the progress thread is not woken. */
tally_status tally_merge_sum(tally_merge *m, double *v, size_t count)
{
    if (count == 0) return TALLY_OK;
    begin(m, count * sizeof *v);
    TALLY_SCOPED_PROGRESS(m->task.comm);
    TALLY_TRY(tally_merge_start(m, v));
    return tally_merge_wait(m, v);
}

typedef struct listener {
    tally_teller tell;
    void *context;
} listener;

static tally_status tell_message(tally_merge *m, bool is_send, int rank, int index,
                                 void *context)
{
    const listener *l = context;

    (void)index;
    if (is_send) l->tell(l->context, rank, (tally_span){0, 1}, m->record);
    return TALLY_OK;
}

void tally_merge_tell(const tally_merge *m, tally_teller tell, void *context)
{
    tally_merge copy = *m;

    for (copy.phase = STARTED; m->parts && next_phase(&copy);)
        (void)visit_phase(&copy, tell_message, &(listener){tell, context});
}

/* ---- blocking, for set-up ---- */

static void keep_larger(void *left, const void *right)
{
    uint64_t *a = left;
    const uint64_t *b = right;

    if (*b > *a) *a = *b;
}

static void keep_smaller_of_pair(void *left, const void *right)
{
    uint64_t *a = left;
    const uint64_t *b = right;

    for (size_t i = 0; i < 2; i++)
        if (b[i] < a[i]) a[i] = b[i];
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
