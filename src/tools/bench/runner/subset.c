/* subset.c — work on the first hosts of a job, while its other ranks sleep.
 *
 * A rank that waits in MPI polls, which would slow down the ranks that are measured. */

#include "tools/bench/runner/subset.h"

#include "base/status.h"
#include "comm/comm.h"
#include "comm/monitor/watch.h"
#include "comm/subset.h"
#include "run/auto/hosts.h"

int bench_subset_hosts(const tally_comm *c)
{
    return c->nodes > 1 ? c->nodes : c->size;
}

const char *bench_subset_unit(const tally_comm *c)
{
    return c->nodes > 1 ? "host" : "rank";
}

tally_status bench_subset_check(const tally_comm *c, const cli_sizes *hosts)
{
    const int all = bench_subset_hosts(c);

    if (!hosts->count || hosts->at[hosts->count - 1] <= (size_t)all) return TALLY_OK;
    return TALLY_FAIL(OPTION, "--hosts %zu: the job has only %d %ss",
                      hosts->at[hosts->count - 1], all, bench_subset_unit(c));
}

/* Ranks compare their collectives and steps, which differ after a run that only some took part in. */
static tally_status restart_watch(tally_comm *c)
{
    if (!c->watch) return TALLY_OK;
    TALLY_TRY(tally_watch_open(c, &(tally_watch_terms){0}));
    tally_watch_close(c);
    return TALLY_OK;
}

tally_status bench_subset_run(tally_comm *c, int hosts, cli_failure *failure,
                              bench_subset_body body, void *context)
{
    tally_status status = TALLY_OK;
    tally_error error;
    tally_run run = {0};
    tally_comm *subset;

    if (!hosts) {
        status = body(c, &run, context);
        tally_run_close(&run);
        return status;
    }
    TALLY_TRY(restart_watch(c));
    TALLY_TRY(tally_agree(c, tally_comm_explore(c)));
    const int ranks = subset_count_ranks(c, hosts);
    const bool works = subset_contains(c, ranks, c->rank);

    TALLY_TRY(tally_comm_split(c, !works, c->rank, &subset));
    if (works) status = comm_barrier(subset); /* they start together */
    if (works && !status) status = auto_rejoin(&run, body(subset, &run, context));
    const bool is_agreed =
        !subset->ragged && (subset->size == 1 || tally_error_agreed());

    c->ragged |= subset->ragged;
    tally_error_save(&error);
    /* Closing is collective, so the others must be ended first. */
    if (status && !is_agreed) cli_failure_on_rank(failure, c, status);
    tally_run_close(&run);
    tally_comm_close(subset);
    if (status && !is_agreed) return status;
    TALLY_TRY(restart_watch(c));
    tally_error_restore(&error);
    return subset_share_status(c, ranks, NULL, status, (subset_idle_work){0});
}
