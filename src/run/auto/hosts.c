/* hosts.c — places a run on the ranks of its job: on fewer hosts, or with its servers spread. */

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
#include "train/server/server.h"

#include <stdlib.h>

static tally_comm *job_of(const tally_run *run)
{
    return run_internals_of(run) ? run_internals_of(run)->job_comm : NULL;
}

bool auto_is_idle(const tally_run *run)
{
    const tally_comm *job = job_of(run);

    return job && run_internals_of(run)->is_idle &&
           run_internals_of(run)->is_idle[job->rank];
}

/* Idle ranks report nothing at the end, so rank 0 takes over their setup traffic. */
static tally_status count_idle_ranks(tally_run *run, bool is_idle)
{
    comm_bytes sum = is_idle ? run_usage_own_bytes(run) : (comm_bytes){0};

    TALLY_TRY(tally_all_reduce_once(run->comm, &sum, sizeof sum / sizeof(uint64_t),
                                    TALLY_INT64, TALLY_ADD));
    if (run->comm->rank == 0) run_usage_add(run, &sum);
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

/* Moves the run to a part of its communicator, which has these ranks in this order.  No time limit
 * applies to the job's communicator, on which idle ranks wait for the whole run. */
static tally_status split_run(tally_run *run, bool is_idle, const int *members)
{
    run_internals *in = run_internals_of(run);
    tally_comm *from = run->comm, *part;
    int key = 0;

    while (members[key] != from->rank)
        key++;
    if (run->watched)
        tally_watch_close(from); /* the run opens another on its own ranks */
    run->watched = false;
    TALLY_TRY(tally_comm_split(from, is_idle, key, &part));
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

tally_status auto_open_hosts(tally_run *run, tally_comm *sorted)
{
    run_internals *in = run_internals_of(run);

    TALLY_TRY(tally_comm_explore(sorted));
    const bool is_idle = !subset_contains(sorted, in->choice.ranks, sorted->rank);

    if (sorted != run->comm) tally_comm_close(sorted);
    if (!in->choice.idle_ranks) return TALLY_OK;
    TALLY_TRY(tally_gather_new(run->comm, &is_idle, sizeof is_idle, &in->is_idle));
    TALLY_TRY(count_idle_ranks(run, is_idle));
    TALLY_SCOPED int *members =
        tally_allocate((size_t)run->comm->size, sizeof *members);

    if (!members) return TALLY_FAIL(MEMORY, "no memory for %d ranks", run->comm->size);
    for (int r = 0, count = 0; r < run->comm->size; r++)
        if (in->is_idle[r] == is_idle) members[count++] = r;
    return split_run(run, is_idle, members);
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
}

tally_status auto_rejoin(const tally_run *run, tally_status status)
{
    tally_comm *job = job_of(run);

    if (!job) return status;
    job->ragged |= run->comm->ragged;
    if (!run_internals_of(run)->is_idle) return status;
    /* Under --survive any rank may be dead, and one that exits does not end the job. */
    if (run_internals_of(run)->facts.survives && !run_internals_of(run)->is_dry)
        return status;
    if (status && status != TALLY_STOPPED && !tally_error_agreed() &&
        (run->comm->size > 1 || auto_is_idle(run)))
        return status;
    return subset_share_status(job, 0, run_internals_of(run)->is_idle, status,
                               (subset_idle_work){0});
}
