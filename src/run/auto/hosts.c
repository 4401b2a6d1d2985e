/* hosts.c — a run that --strategy auto has placed on the first hosts of its job. */

#include "run/auto/hosts.h"

#include "comm/collective/reduce.h"
#include "comm/monitor/watch.h"
#include "comm/progress.h"
#include "comm/subset.h"
#include "run/config/precedence.h"
#include "run/internals.h"

void auto_allow_fewer_hosts(tally_run *run)
{
    ((settings *)run->config)->request.allows_fewer_hosts = true;
}

bool auto_allows_fewer_hosts(const tally_run *run)
{
    return run->config && ((const settings *)run->config)->request.allows_fewer_hosts;
}

static tally_comm *job_of(const tally_run *run)
{
    return run_internals_of(run) ? run_internals_of(run)->job_comm : NULL;
}

bool auto_is_idle(const tally_run *run)
{
    const tally_comm *job = job_of(run);

    return job && !subset_contains(job, run_internals_of(run)->choice.ranks, job->rank);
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

/* No time limit applies to the job's communicator, on which idle ranks wait for the whole run. */
tally_status auto_open_hosts(tally_run *run)
{
    run_internals *in = run_internals_of(run);
    tally_comm *job = run->comm, *part;

    if (run->watched)
        tally_watch_close(job); /* the run opens another on its own ranks */
    run->watched = false;
    TALLY_TRY(tally_comm_explore(job));
    const bool is_idle = !subset_contains(job, in->choice.ranks, job->rank);

    TALLY_TRY(count_idle_ranks(run, is_idle));
    TALLY_TRY(tally_comm_split(job, is_idle, job->rank, &part));
    in->job_comm = job;
    move_run(run, part);
    tally_stall_close(&in->stall);
    tally_stall_open(&in->stall, part, &run->observer, &run->step, job->patience);
    part->limit = part->watch ? 0 : run->options->timeout;
    job->limit = job->patience = 0;
    in->facts.ranks = in->facts.workers = part->size;
    in->facts.hosts = part->nodes;
    return TALLY_OK;
}

/* Closing a communicator is collective, and would wait for a rank that has died. */
void auto_close_hosts(tally_run *run)
{
    static tally_comm *volatile abandoned;

    if (!job_of(run)) return;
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
    /* Under --survive any rank may be dead, and one that exits does not end the job. */
    if (run_internals_of(run)->facts.survives && !run_internals_of(run)->is_dry)
        return status;
    if (status && status != TALLY_STOPPED && !tally_error_agreed() &&
        (run->comm->size > 1 || auto_is_idle(run)))
        return status;
    return subset_share_status(job, run_internals_of(run)->choice.ranks, status,
                               (subset_idle_work){0});
}
