/* hosts.c — a run that --strategy auto has placed on the first hosts of its job. */

#include "run/auto/hosts.h"

#include "comm/monitor/watch.h"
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

/* No time limit applies to the job's communicator, on which idle ranks wait for the whole run. */
tally_status auto_open_hosts(tally_run *run)
{
    run_internals *in = run_internals_of(run);
    tally_comm *job = run->comm, *part;

    if (run->watched)
        tally_watch_close(job); /* the run opens another on its own ranks */
    run->watched = false;
    TALLY_TRY(tally_comm_explore(job));
    TALLY_TRY(tally_comm_split(job, !subset_contains(job, in->choice.ranks, job->rank),
                               job->rank, &part));
    in->job_comm = job;
    run->comm = part;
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
    if (run->comm != abandoned) tally_comm_close(run->comm);
    run->comm = job_of(run);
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
