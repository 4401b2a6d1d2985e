/* subset.c — work on the first hosts of a job, while its other ranks sleep.
 *
 * A rank that waits in MPI polls, which would slow down the ranks that are measured. */

#include "tools/bench/scaling/subset.h"

#include "base/status.h"
#include "comm/collective/blocking.h"
#include "comm/monitor/watch.h"
#include "comm/nodes.h"
#include "tools/bench/bench.h"

#include <stdio.h>

static const double poll_seconds = 0.02;

typedef struct outcome {
    tally_status status;
    char message[TALLY_SENTENCE_MOST];
} outcome;

int bench_subset_hosts(const tally_comm *c)
{
    return c->nodes > 1 ? c->nodes : c->size;
}

const char *bench_subset_unit(const tally_comm *c)
{
    return c->nodes > 1 ? "host" : "rank";
}

static bool is_member(const tally_comm *c, int rank, int hosts)
{
    return (c->nodes > 1 ? c->topology->node[rank] : rank) < hosts;
}

static tally_status share_outcome(tally_comm *c, int hosts, outcome *o)
{
    if (!is_member(c, c->rank, hosts))
        return bench_receive_asleep(c, 0, o, sizeof *o, poll_seconds);
    for (int r = 1; c->rank == 0 && r < c->size; r++)
        if (!is_member(c, r, hosts))
            TALLY_TRY(tally_send(c, r, BENCH_TAG, o, sizeof *o));
    return TALLY_OK;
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
    outcome o = {0};
    tally_run run = {0};
    tally_comm *subset;

    TALLY_TRY(restart_watch(c));
    TALLY_TRY(tally_agree(c, tally_comm_explore(c)));
    const bool works = is_member(c, c->rank, hosts);

    TALLY_TRY(tally_comm_split(c, !works, c->rank, &subset));
    if (works) o.status = tally_barrier(subset); /* they start together */
    if (works && !o.status) o.status = body(subset, &run, context);
    const bool is_agreed =
        !subset->ragged && (subset->size == 1 || tally_error_agreed());

    c->ragged |= subset->ragged;
    if (o.status) snprintf(o.message, sizeof o.message, "%s", tally_error_sentence());
    /* Closing is collective, so the others must be ended first. */
    if (o.status && !is_agreed) cli_failure_on_rank(failure, c, o.status);
    tally_run_close(&run);
    tally_comm_close(subset);
    if (o.status && !is_agreed) return o.status;
    TALLY_TRY(restart_watch(c));
    TALLY_TRY(share_outcome(c, hosts, &o));
    return o.status ? tally_error_adopt(o.status, o.message) : TALLY_OK;
}
