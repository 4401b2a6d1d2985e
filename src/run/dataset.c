/* dataset.c — opens the data set of a run.
 *
 *     a source on the block store   all ranks open it together
 *     a source that lends           the first rank of a host reads it, and the others map it
 *     simulated ranks               share the source that rank 0 has opened
 *
 * Every rank takes part, even if it has failed or was given other data.  The agreement that
 * follows reports such cases. */

#include "run/dataset.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "comm/collective/blocking.h"
#include "comm/tags.h"
#include "data/blocks/group.h"
#include "data/files/record.h"
#include "data/shared_source.h"
#include "data/source.h"
#include "run/data/files.h"
#include "run/data/loading.h"
#include "run/internals.h"
#include "run/setup/class_order.h"

#include <stdlib.h>
#include <string.h>

/* ---- the data of --init-from ---- */

/* The old schema with the classes or the target of the new one; NULL if those are the same. */
static char *replace_labels(const char *old_text, const char *new_text)
{
    static const char *const keys[] = {"label", "classes"};
    json_auto_t *old = json_loads(old_text, 0, NULL);
    json_auto_t *fresh = json_loads(new_text, 0, NULL);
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

    if (tally_file_record_get()) tally_file_record_clear(tally_file_record_get());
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

static tally_status record_hosts(tally_run *run)
{
    const tally_data_group *g = tally_group_get();
    run_internals *in = run_internals_of(run);

    if (!g->local || g->hosts == 1) return TALLY_OK;
    in->data_host = tally_arena_allocate(&in->memory, (size_t)g->size, sizeof *g->host);
    TALLY_TRY(tally_arena_check(&in->memory, "a list of %d ranks", g->size));
    memcpy(in->data_host, g->host, (size_t)g->size * sizeof *g->host);
    return TALLY_OK;
}

typedef struct lender {
    tally_run *run;
    const char *schema;
} lender;

static tally_status lend(void *context, tally_strbuf *out)
{
    const lender *l = context;
    TALLY_SCOPED char *loan = NULL;

    TALLY_TRY(open_source(l->run, l->schema, &loan));
    tally_strbuf_add_text(out, loan);
    return TALLY_OK;
}

static tally_status read_or_borrow(tally_run *run, const void *schema)
{
    const char *data = run->options->data;
    TALLY_SCOPED_STRBUF loan = {0};
    int place;

    if (run->sourceless) return TALLY_OK;
    TALLY_TRY(record_hosts(run));
    if (!tally_source_lends(data) || tally_group_host_ranks(&place) == 1)
        return open_source(run, schema, NULL);
    TALLY_TRY(tally_group_once("loan", TALLY_PER_HOST, 0, lend, &(lender){run, schema},
                               &loan));
    if (run->source.ops ||
        (loan.n && !tally_source_borrow(&run->source, data, loan.at)))
        return TALLY_OK;
    tally_error_clear();
    return open_source(run, schema, NULL);
}

static tally_status open_recorded(tally_run *run, const void *schema)
{
    return run_files_open(run, read_or_borrow, schema);
}

static bool is_simulated(const tally_run *run)
{
    return tally_provides(&run->comm->ops->about, NULL, "simulated_ranks");
}

/* Among simulated ranks: rank 0 opens it for all. */
static tally_status share(tally_run *run, tally_status status, const char *schema)
{
    tally_shared_source *common = NULL;
    tally_comm *c = run->comm;

    if (c->rank == 0) {
        status = run_loading(run, status, true, open_recorded, schema);
        if (!status) common = tally_shared_source_create(&run->source);
        for (int to = 1; to < c->size; to++)
            TALLY_TRY(tally_send(c, to, LOAN_TAG, &common, sizeof common));
        return status;
    }
    TALLY_TRY(tally_receive(c, 0, LOAN_TAG, &common, sizeof common));
    if (status) return status;
    if (common) return tally_shared_source_attach(common, &run->source);
    return run_files_open(run, read_or_borrow, schema);
}

tally_status tally_rows_open(tally_run *run, tally_status earlier, const char *schema)
{
    if (run->objective) return earlier; /* it needs none */
    if (is_simulated(run))
        return run->sourceless ? earlier : share(run, earlier, schema);
    return run_loading(run, earlier, false, open_recorded, schema);
}
