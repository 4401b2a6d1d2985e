/* pairwise.c — a block from each member of a group to each other, in an order that suits switches.
 *
 *     step d = 1 .. n-1   send to me + d, and receive from me - d
 *     with forwarding     receive the block of me - d from me - b, where b is the lowest set bit of d,
 *                         and send that of me - d + b to me + b; steps with a larger b go first
 *
 * The first is the pairwise exchange of Thakur, Rabenseifner and Gropp, 2005.  The second is the all-gather of
 * the butterfly: half of the blocks go to the next host, and a quarter to the one after it.  Long blocks go in
 * chunks, with all steps for each chunk.  A short chunk ends a block.
 *
 * A step starts when the one `window` before it has been received.  The transfers of a group share the
 * window, oldest first.  Members may start them in different orders, so a transfer that a caller waits for, or for
 * which something has arrived, may always have one step in flight.  That spreads to all members, and prevents a
 * deadlock. */

#include "comm/collective/route/pairwise.h"

#include "base/declaration.h"
#include "base/scalar.h"
#include "comm/collective/route/congestion.h"
#include "comm/comm.h"
#include "comm/monitor/length.h"
#include "comm/nodes.h"
#include "comm/pieces.h"
#include "comm/progress.h"

#include <string.h>

/* ---- steps ---- */

/* member + sign d.  With forwarding, the bits of the largest power of two in n are added without carry, so
 * that short distances stay within aligned blocks of hosts. */
static int shift(const pairwise *p, int member, int sign, int d)
{
    const int n = p->group.size, low = p->forwards ? (n & -n) - 1 : 0;

    return ((member ^ d) & low) + ((member & ~low) + sign * (d & ~low) + n) % n;
}

/* Steps count from 0.  Those before the bit b have the multiples of 2 b. */
static int distance_at(const pairwise *p, int step)
{
    const int last = p->group.size - 1;
    int b = 1;

    step %= last;
    if (!p->forwards) return step + 1;
    while (step < last / (2 * b))
        b *= 2;
    return b * (2 * (step - last / (2 * b)) + 1);
}

/* The reverse, with forwarding, among the steps of one chunk. */
static int step_of(const pairwise *p, int d)
{
    return (p->group.size - 1) / (2 * (d & -d)) + d / (2 * (d & -d));
}

static int count_steps(const pairwise *p)
{
    return (p->splits + 1) * (p->group.size - 1);
}

static int hop_of(const pairwise *p, int d)
{
    return p->forwards ? d & -d : d;
}

static int origin_at(const pairwise *p, int step)
{
    return shift(p, p->group.me, -1, distance_at(p, step));
}

bool pairwise_sends(const pairwise *p, int origin, int from, int to)
{
    return origin != to &&
           from == shift(p, to, -1, hop_of(p, shift(p, to, -1, origin)));
}

/* ---- messages ---- */

/* Forwarded blocks share a peer and a tag, which pieces do not allow. */
static size_t piece_of(const pairwise *p)
{
    return p->forwards ? 0 : tally_network_piece(p->task->comm);
}

static size_t offset_at(const pairwise *p, int step)
{
    return (size_t)(step / (p->group.size - 1)) * p->chunk;
}

/* Narrows a block to the chunk of a step.  Returns whether there is one; it may be empty. */
static bool take_chunk(const pairwise *p, int step, pairwise_block *block)
{
    const size_t offset = offset_at(p, step);

    if (block->bytes == 0 || offset > block->bytes) return false;
    *block = (pairwise_block){(const char *)block->at + offset, block->bytes - offset};
    if (offset < (size_t)p->splits * p->chunk)
        block->bytes = tally_min(block->bytes, p->chunk);
    return true;
}

static tally_status post_receive(pairwise *p, int step)
{
    const tally_group *g = &p->group;
    const int origin = origin_at(p, step),
              from = shift(p, g->me, -1, hop_of(p, distance_at(p, step)));
    pairwise_block block = p->block_of(p->task, false, origin);
    void *into;

    if (!take_chunk(p, step, &block)) return TALLY_OK;
    memcpy(&into, &block.at, sizeof into);
    return tally_irecv_pieces(p->task->comm, tally_group_rank(g, from), p->tag, into,
                              block.bytes, piece_of(p), &p->requests[origin]);
}

tally_status pairwise_receive(pairwise *p)
{
    p->sent = p->received = 0;
    p->has_arrivals = false;
    for (int step = 0; step < p->group.size - 1; step++)
        TALLY_TRY(post_receive(p, step));
    return TALLY_OK;
}

/* In the order of the steps, so that the receives of the next chunks match the order of their sends. */
static tally_status finish_receives(pairwise *p)
{
    for (; p->received < count_steps(p); p->received++) {
        const int origin = origin_at(p, p->received),
                  next = p->received + p->group.size - 1;
        const tally_request *r = &p->requests[origin];

        if (r->active) break;
        pairwise_block block = p->block_of(p->task, false, origin);

        if (take_chunk(p, p->received, &block) && r->bytes < block.bytes) {
            if (p->lengths)
                p->lengths[origin] = offset_at(p, p->received) + r->bytes;
            else
                TALLY_TRY(length_check(p->task, r, block.bytes));
        }
        if (next < count_steps(p)) TALLY_TRY(post_receive(p, next));
    }
    return TALLY_OK;
}

/* Starts the steps before `end`, as far as their chunks are here and their requests are free. */
static tally_status send_until(pairwise *p, int end)
{
    const tally_group *g = &p->group;

    for (; p->sent < end && p->sent < count_steps(p); p->sent++) {
        const int d = distance_at(p, p->sent), hop = hop_of(p, d),
                  to = shift(p, g->me, 1, hop);
        tally_request *r = &p->requests[g->size + d];

        if (r->active ||
            (d != hop && p->received <= p->sent - step_of(p, d) + step_of(p, d - hop)))
            break;
        pairwise_block block = p->block_of(
            p->task, d == hop, d == hop ? to : shift(p, g->me, -1, d - hop));

        if (take_chunk(p, p->sent, &block))
            TALLY_TRY(tally_isend_pieces(p->task->comm, tally_group_rank(g, to), p->tag,
                                         block.at, block.bytes, piece_of(p), r));
    }
    return TALLY_OK;
}

/* ---- the window ---- */

/* The link to p, or the null link at the end of the queue. */
static pairwise **link_to(const pairwise *p)
{
    pairwise **at = &p->task->comm->topology->pairwise_queue;

    while (*at && *at != p)
        at = &(*at)->next;
    return at;
}

static void dequeue(pairwise *p)
{
    *link_to(p) = p->next;
    p->next = NULL;
}

static tally_status fill_window(const tally_comm *c, const tally_group *g)
{
    double unused = 1;

    for (pairwise *p = c->topology->pairwise_queue; p; p = p->next) {
        if (p->group.ranks != g->ranks) continue;
        const bool is_needed = p->has_arrivals || p->task == c->topology->awaited;

        TALLY_TRY(send_until(p, p->received +
                                    (int)fmax(round(unused * p->window), is_needed)));
        unused -= (double)(p->sent - p->received) / p->window;
    }
    return TALLY_OK;
}

/* A transfer that has received everything leaves the window to the others. */
static tally_status send_in_window(pairwise *p)
{
    for (int step = 0; step < p->group.size - 1 && !p->has_arrivals; step++)
        p->has_arrivals = p->received > 0 || !p->requests[origin_at(p, step)].active;
    TALLY_TRY(send_until(p, p->received));
    if (p->received == count_steps(p))
        dequeue(p);
    else
        *link_to(p) = p;
    return fill_window(p->task->comm, &p->group);
}

tally_status pairwise_advance(pairwise *p, bool *receiving, bool *sending)
{
    tally_comm *c = p->task->comm;
    const size_t size = (size_t)p->group.size;

    if (!p->window) TALLY_TRY(send_until(p, count_steps(p)));
    TALLY_TRY(tally_requests_test(c, p->requests, size, receiving));
    TALLY_TRY(tally_requests_test(c, p->requests + size, size, sending));
    TALLY_TRY(finish_receives(p));
    if (p->window) TALLY_TRY(send_in_window(p));
    *receiving = p->received < count_steps(p);
    for (size_t d = 1; d < size && !*sending; d++)
        *sending = p->sent < count_steps(p) || p->requests[size + d].active;
    return TALLY_OK;
}

void pairwise_drop(tally_task *task, pairwise *transfers, int count)
{
    if (!task->comm) return;
    TALLY_SCOPED_PROGRESS(task->comm);
    for (int i = 0; i < count; i++) {
        transfers[i].task = task;
        if (transfers[i].window) dequeue(&transfers[i]);
    }
    tally_task_drop(task);
}

/* ---- the plan ---- */

/* Otherwise the steps of the members do not take turns on a link.  Virtual ranks may also move. */
static bool has_one_member_per_host(const tally_comm *c, const tally_group *g)
{
    const int *node = c->topology->node;

    for (int q = 1; q < g->size; q++)
        if (node[tally_group_rank(g, q)] <= node[tally_group_rank(g, q - 1)])
            return false;
    return !tally_provides(&c->ops->about, NULL, "virtual_ranks");
}

void pairwise_plan(pairwise *p, size_t bytes, bool is_all_gather)
{
    const tally_comm *c = p->task->comm;
    const tally_network net = tally_network_of(c);
    const double n = p->group.size;

    if (n < 3 || bytes == 0 || !congestion_applies(&net) ||
        !has_one_member_per_host(c, &p->group))
        return;
    /* The groups of a host share its link. */
    const double groups = c->topology->least,
                 window = congestion_window(&net, 2 * groups) / groups;

    p->forwards =
        is_all_gather && congestion_prefers_forwarding(&net, n, groups * (double)bytes);
    if (!p->forwards && 4 * n * (double)bytes < window) return;
    p->splits = (int)(2 * (double)bytes / window);
    p->chunk = tally_divide_up(bytes, (size_t)p->splits + 1);
    p->window = (int)round(window / (double)p->chunk);
}
