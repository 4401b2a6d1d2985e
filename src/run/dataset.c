/* dataset.c — opens the data set of a run, once per host where possible.
 *
 *     the first rank of a host    reads the data, and sends the others its location
 *     the other ranks             map it from there, or else read it themselves
 *     simulated ranks             share the source that rank 0 has opened
 *
 * Every rank sends and receives its messages, even if it has failed or was given other
 * data.  The agreement that follows reports such cases. */

#include "run/dataset.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "comm/collective/blocking.h"
#include "comm/comm.h"
#include "comm/nodes.h"
#include "data/progress.h"
#include "data/shared_source.h"
#include "data/source.h"

#include <stdlib.h>
#include <string.h>

enum { LOAN_TAG = TALLY_TAG(TALLY_CONTROL, 4) /* the ledger has 3 */ };

static tally_status tell(tally_comm *c, int node, const char *loan)
{
    const tally_nodes *t = c->topology;
    uint64_t length = loan ? strlen(loan) + 1 : 0;

    for (int place = 1; place < tally_nodes_width(t, node); place++) {
        int to = tally_nodes_rank(t, node, place);

        TALLY_TRY(tally_send(c, to, LOAN_TAG, &length, sizeof length));
        if (length) TALLY_TRY(tally_send(c, to, LOAN_TAG, loan, length));
    }
    return TALLY_OK;
}

/* *loan <- NULL, or a text that the caller owns. */
static tally_status hear(tally_comm *c, int first, char **loan)
{
    uint64_t length;

    *loan = NULL;
    TALLY_TRY(tally_receive(c, first, LOAN_TAG, &length, sizeof length));
    if (length == 0) return TALLY_OK;
    *loan = malloc(length);
    if (!*loan) return TALLY_FAIL(MEMORY, "no memory for %zu bytes", (size_t)length);
    return tally_receive(c, first, LOAN_TAG, *loan, length);
}

static tally_status lend(tally_run *run, int node, tally_status status,
                         const char *schema)
{
    TALLY_SCOPED char *loan = NULL;

    if (!status)
        status =
            tally_source_open_lending(&run->source, run->options->data, schema, &loan);
    tally_status told = tell(run->comm, node, loan);
    return status ? status : told;
}

static tally_status borrow(tally_run *run, int first, tally_status status,
                           const char *schema)
{
    const char *data = run->options->data;
    bool waits = !status && tally_source_lends(data);
    double patience = run->comm->patience;
    TALLY_SCOPED char *loan = NULL;

    if (!status && !waits) status = tally_source_open_as(&run->source, data, schema);
    if (waits) run->comm->patience = 0; /* a large file is no reason for a warning */
    tally_status heard = hear(run->comm, first, &loan);
    run->comm->patience = patience;
    bool has = !heard && waits && loan &&
               tally_source_borrow(&run->source, data, loan) == TALLY_OK;
    if (status || heard) return status ? status : heard;
    if (has || !waits) return TALLY_OK;
    tally_error_clear();
    return tally_source_open_as(&run->source, data, schema);
}

/* Among simulated ranks: rank 0 opens it for all. */
static tally_status share(tally_run *run, tally_status status, const char *schema)
{
    tally_shared_source *common = NULL;
    tally_comm *c = run->comm;

    if (c->rank == 0) {
        if (!status)
            status = tally_source_open_as(&run->source, run->options->data, schema);
        if (!status) common = tally_shared_source_create(&run->source);
        for (int to = 1; to < c->size; to++)
            TALLY_TRY(tally_send(c, to, LOAN_TAG, &common, sizeof common));
        return status;
    }
    TALLY_TRY(tally_receive(c, 0, LOAN_TAG, &common, sizeof common));
    if (status) return status;
    if (common) return tally_shared_source_attach(common, &run->source);
    return tally_source_open_as(&run->source, run->options->data, schema);
}

static tally_status read_or_borrow(tally_run *run, tally_status earlier,
                                   const char *schema)
{
    tally_comm *c = run->comm;

    if (tally_provides(&c->ops->about, NULL, "simulated_ranks"))
        return share(run, earlier, schema);
    TALLY_TRY(tally_comm_explore(c));
    int node = c->topology->node[c->rank],
        first = tally_nodes_rank(c->topology, node, 0);

    if (tally_nodes_width(c->topology, node) == 1)
        return earlier ? earlier
                       : tally_source_open_as(&run->source, run->options->data, schema);
    return c->rank == first ? lend(run, node, earlier, schema)
                            : borrow(run, first, earlier, schema);
}

tally_status tally_rows_open(tally_run *run, tally_status earlier, const char *schema)
{
    tally_progress progress = {.context = run->observer.context};

    if (run->objective || run->sourceless) return earlier; /* it needs none */
    if (!earlier && run->comm->rank == 0) {
        progress.tell = run->observer.said;
        progress.source = run->options->data;
    }
    tally_progress_listen(&progress);
    tally_status status = read_or_borrow(run, earlier, schema);
    tally_progress_listen(NULL);
    return status;
}
