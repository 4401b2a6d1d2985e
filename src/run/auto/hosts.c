/* hosts.c — places a run on the ranks of its job: on the fastest hosts, or with its servers spread. */

#include "run/auto/hosts.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "comm/collective/blocking.h"
#include "comm/collective/reduce.h"
#include "comm/comm.h"
#include "comm/job_ranks.h"
#include "comm/measurement.h"
#include "comm/monitor/watch.h"
#include "comm/nodes.h"
#include "comm/progress.h"
#include "comm/subset.h"
#include "run/elastic/supervision.h"
#include "run/internals.h"
#include "run/resume/moved_folder.h"
#include "train/server/server.h"

#include <stdlib.h>

static tally_comm *job_of(const tally_run *run)
{
    return run_internals_of(run) ? run_internals_of(run)->job_comm : NULL;
}

tally_comm *auto_ordered_job(const tally_run *run)
{
    if (!job_of(run)) return run->comm;
    return run_internals_of(run)->ordered ? run_internals_of(run)->ordered
                                          : job_of(run);
}

bool auto_is_idle(const tally_run *run)
{
    return job_of(run) && run_internals_of(run)->is_idle &&
           run_internals_of(run)->is_idle[auto_ordered_job(run)->rank];
}

bool auto_is_rank_0(const tally_run *run)
{
    return run->comm->rank == 0 && !auto_is_idle(run);
}

/* Idle ranks report nothing at the end, so the run's rank 0 takes over their setup traffic. */
static tally_status count_idle_ranks(tally_run *run, bool is_idle, int first)
{
    comm_bytes sum = is_idle ? run_usage_own_bytes(run) : (comm_bytes){0};

    TALLY_TRY(tally_all_reduce_once(run->comm, &sum, sizeof sum / sizeof(uint64_t),
                                    TALLY_INT64, TALLY_ADD));
    if (run->comm->rank == first) run_usage_add(run, &sum);
    return TALLY_OK;
}

/* The traffic counters know a server's workers by their ranks in the run's communicator. */
static void move_run(tally_run *run, tally_comm *to)
{
    tally_progress_enter(to);
    to->usage->owner = to;
    tally_progress_leave(to);
    run->comm = to;
}

static int place_of(const int *members, int rank)
{
    int place = 0;

    while (members[place] != rank)
        place++;
    return place;
}

/* The run opens another watchdog on its own ranks. */
static void stop_watching(tally_run *run)
{
    if (run->watched) tally_watch_close(run->comm);
    run->watched = false;
}

/* Moves the run to a part of its communicator, which has these ranks in this order.  No time limit
 * applies to the job's communicator, on which idle ranks wait for the whole run. */
static tally_status split_run(tally_run *run, bool is_idle, const int *members)
{
    run_internals *in = run_internals_of(run);
    tally_comm *from = run->comm, *part;

    stop_watching(run);
    TALLY_TRY(tally_comm_split(from, is_idle, place_of(members, from->rank), &part));
    const tally_status status = tally_job_ranks_inherit(part, from, members);

    move_run(run, part);
    tally_stall_close(&in->stall);
    tally_stall_open(&in->stall, part, &run->observer, &run->step, from->patience);
    part->limit = part->watch ? 0 : run->options->timeout;
    from->limit = from->patience = 0;
    if (!in->job_comm) in->job_comm = from;
    if (from != in->job_comm) tally_comm_close(from);
    in->facts.ranks = in->facts.workers = part->size;
    in->facts.hosts = part->nodes;
    return status;
}

/* order <- the ranks that train, and then the idle ones.  *working <- the number of the former. */
static tally_status order_ranks(const tally_run *run, tally_comm *sorted, bool by_speed,
                                int *order, int *working)
{
    const auto_choice *choice = &run_internals_of(run)->choice;
    const int size = run->comm->size;
    TALLY_SCOPED int *slots = tally_allocate(2 * (size_t)size, sizeof *slots);
    TALLY_SCOPED int *keys = NULL;
    int key = by_speed ? sorted->rank : run->comm->rank, count = 0;

    if (!slots) return TALLY_FAIL(MEMORY, "no memory for %d ranks", size);
    if (choice->idle_ranks && !subset_contains(sorted, choice->ranks, sorted->rank))
        key += size;
    TALLY_TRY(tally_gather_new(run->comm, &key, sizeof key, &keys));
    for (int r = 0; r < size; r++)
        slots[keys[r]] = 1 + r;
    for (int k = 0; k < 2 * size; k++) {
        if (k == size) *working = count;
        if (slots[k]) order[count++] = slots[k] - 1;
    }
    return TALLY_OK;
}

static bool is_ascending(const int *order, int count)
{
    for (int i = 0; i < count; i++)
        if (order[i] != i) return false;
    return true;
}

static tally_status open_ordered_job(tally_run *run, const int *order)
{
    tally_comm *job = run->comm, **ordered = &run_internals_of(run)->ordered;

    stop_watching(run);
    TALLY_TRY(tally_comm_split(job, 0, place_of(order, job->rank), ordered));
    (*ordered)->limit = (*ordered)->patience = 0;
    return tally_job_ranks_inherit(*ordered, job, order);
}

/* Under --survive rank 0 stays, and a further communicator could not be closed. */
static tally_status place_run(tally_run *run, const int *order, int working)
{
    run_internals *in = run_internals_of(run);
    const int size = run->comm->size;
    const bool is_idle = place_of(order, run->comm->rank) >= working;

    if (!is_ascending(order, size) && !in->facts.survives)
        TALLY_TRY(open_ordered_job(run, order));
    if (working == size) return split_run(run, false, order);
    in->is_idle = tally_allocate((size_t)size, sizeof *in->is_idle);
    if (!in->is_idle) return TALLY_FAIL(MEMORY, "no memory for %d ranks", size);
    for (int i = working; i < size; i++)
        in->is_idle[in->ordered ? i : order[i]] = true;
    TALLY_TRY(count_idle_ranks(run, is_idle, order[0]));
    return split_run(run, is_idle, is_idle ? order + working : order);
}

tally_status auto_open_hosts(tally_run *run, tally_comm *sorted, bool has_servers)
{
    const int size = run->comm->size;
    const bool by_speed = has_servers && sorted != run->comm && sorted->nodes > 1;
    TALLY_SCOPED int *order = tally_allocate((size_t)size, sizeof *order);
    int working = size;

    if (!order) return TALLY_FAIL(MEMORY, "no memory for %d ranks", size);
    TALLY_TRY(tally_comm_explore(sorted));
    const bool may_move = by_speed || run_internals_of(run)->choice.idle_ranks;

    if (may_move) TALLY_TRY(order_ranks(run, sorted, by_speed, order, &working));
    if (sorted != run->comm) tally_comm_close(sorted);
    if (!may_move || (working == size && is_ascending(order, size))) return TALLY_OK;
    TALLY_TRY(place_run(run, order, working));
    return order[0] ? moved_folder_open(run, auto_ordered_job(run)) : TALLY_OK;
}

/* The first hosts take the servers in turn.  The workers keep their order, since neighbors share blocks
 * of data. */
static tally_status put_servers_first(tally_run *run, int hosts)
{
    const tally_comm *c = run->comm;
    const tally_nodes *t = c->topology;
    TALLY_SCOPED int *members = tally_allocate((size_t)c->size, sizeof *members);
    int count = 0;

    if (!members) return TALLY_FAIL(MEMORY, "no memory for %d ranks", c->size);
    for (int turn = 0; turn < run->holders; turn++)
        if (turn / hosts < tally_nodes_width(t, turn % hosts))
            members[count++] = tally_nodes_rank(t, turn % hosts, turn / hosts);
    for (int r = 0; r < c->size; r++)
        if (t->node[r] >= hosts || t->place[r] * hosts + t->node[r] >= run->holders)
            members[count++] = r;
    return split_run(run, false, members);
}

tally_status auto_spread_servers(tally_run *run, tally_status earlier)
{
    tally_comm *c = run->comm;

    if (!run->trainer || run->objective || run->like ||
        (earlier && tally_error_agreed()) ||
        !tally_provides(&run->trainer->about, run->trainer_options, "spread_servers") ||
        run->holders == 1 || run->holders == c->size || getenv(TALLY_SUPERVISION) ||
        tally_provides(&c->ops->about, NULL, "virtual_ranks"))
        return earlier;
    TALLY_TRY(tally_agree(c, earlier));
    TALLY_TRY(tally_comm_explore(c));
    TALLY_TRY(tally_network_measure(c));
    const tally_network net = tally_network_of(c);
    const int hosts = server_count_hosts(&net);

    return hosts > 1 ? put_servers_first(run, hosts) : TALLY_OK;
}

/* Closing a communicator is collective, and would wait for a rank that has died. */
void auto_close_hosts(tally_run *run)
{
    static tally_comm *volatile abandoned;

    if (!job_of(run)) return;
    job_of(run)->ragged |= run->comm->ragged;
    if (run_internals_of(run)->facts.survives && !run->comm->ops->spend)
        abandoned = run->comm;
    tally_comm *part = run->comm;

    move_run(run, job_of(run));
    if (part != abandoned) tally_comm_close(part);
    tally_comm_close(run_internals_of(run)->ordered);
}

tally_status auto_rejoin(tally_run *run, tally_status status)
{
    const run_internals *in = run_internals_of(run);

    if (!in || !in->job_comm) return status;
    tally_comm *job = auto_ordered_job(run);

    job->ragged |= run->comm->ragged;
    in->job_comm->ragged |= job->ragged;
    /* Under --survive any rank may be dead, and one that exits does not end the job. */
    if (in->facts.survives && !in->is_dry) return status;
    if (status && status != TALLY_STOPPED && !tally_error_agreed() &&
        (run->comm->size > 1 || auto_is_idle(run)))
        return status;
    if (in->is_idle)
        status =
            subset_share_status(job, 0, in->is_idle, status, (subset_idle_work){0});
    in->job_comm->ragged |= job->ragged;
    return tally_job_rank(job, 0) ? moved_folder_close(run, job, status) : status;
}
