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
#include "data/json.h"
#include "data/progress.h"
#include "data/shared_source.h"
#include "data/source.h"
#include "run/setup/class_order.h"

#include <stdlib.h>
#include <string.h>

enum { LOAN_TAG = TALLY_TAG(TALLY_CONTROL, 4) /* the ledger has 3 */ };

/* ---- the data of --init-from ---- */

/* The old schema with the classes or the target of the new one; NULL if those are the same. */
static char *replace_labels(const char *old_text, const char *new_text)
{
    static const char *const keys[] = {"label", "classes"};
    json_auto_t *old = json_loads(old_text, 0, NULL);
    json_auto_t *fresh = new_text ? json_loads(new_text, 0, NULL) : NULL;
    json_t *column =
        json_array_get(json_object_get(old, "columns"),
                       (size_t)json_integer_value(json_object_get(old, "at")));
    bool differ = false;

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        json_t *own = json_object_get(old, keys[i]),
               *other = json_object_get(fresh, keys[i]);

        differ |= other && !json_equal(own, other);
        json_object_del(old, keys[i]);
        if (other) json_object_set(old, keys[i], other);
    }
    json_object_set(column, "name",
                    json_object_get(json_object_get(fresh, "label"), "name"));
    return differ ? json_dumps(old, JSON_COMPACT) : NULL;
}

static tally_status open_as(tally_run *run, const char *schema, char **loan)
{
    const char *data = run->options->data;

    return loan ? tally_source_open_lending(&run->source, data, schema, loan)
                : tally_source_open_as(&run->source, data, schema);
}

static tally_status follow_head(tally_run *run, char **loan)
{
    TALLY_SCOPED char *ordered = run_order_classes(&run->source, run->options->model);

    if (!ordered) return TALLY_OK;
    tally_source_close(&run->source);
    if (loan) free(*loan);
    return open_as(run, ordered, loan);
}

/* A new run reads its samples as the run of its initial weights did, but may have other classes. */
static tally_status open_source(tally_run *run, const char *schema, char **loan)
{
    const tally_status status = open_as(run, schema, loan);
    tally_source fresh;
    tally_error error;

    if (!status && !schema) return follow_head(run, loan);
    if (status != TALLY_FORMAT || !schema || !*schema || run->resume || run->like)
        return status;
    tally_error_save(&error);
    TALLY_SCOPED char *merged = tally_source_open(&fresh, run->options->data)
                                    ? NULL
                                    : replace_labels(schema, fresh.schema);

    tally_source_close(&fresh);
    if (merged) return open_as(run, merged, loan);
    tally_error_restore(&error);
    return status;
}

/* ---- sharing ---- */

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

    if (!status) status = open_source(run, schema, &loan);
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

    if (!status && !waits) status = open_source(run, schema, NULL);
    if (waits) run->comm->patience = 0; /* a large file is no reason for a warning */
    tally_status heard = hear(run->comm, first, &loan);
    run->comm->patience = patience;
    bool has = !heard && waits && loan &&
               tally_source_borrow(&run->source, data, loan) == TALLY_OK;
    if (status || heard) return status ? status : heard;
    if (has || !waits) return TALLY_OK;
    tally_error_clear();
    return open_source(run, schema, NULL);
}

/* Among simulated ranks: rank 0 opens it for all. */
static tally_status share(tally_run *run, tally_status status, const char *schema)
{
    tally_shared_source *common = NULL;
    tally_comm *c = run->comm;

    if (c->rank == 0) {
        if (!status) status = open_source(run, schema, NULL);
        if (!status) common = tally_shared_source_create(&run->source);
        for (int to = 1; to < c->size; to++)
            TALLY_TRY(tally_send(c, to, LOAN_TAG, &common, sizeof common));
        return status;
    }
    TALLY_TRY(tally_receive(c, 0, LOAN_TAG, &common, sizeof common));
    if (status) return status;
    if (common) return tally_shared_source_attach(common, &run->source);
    return open_source(run, schema, NULL);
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
        return earlier ? earlier : open_source(run, schema, NULL);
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
