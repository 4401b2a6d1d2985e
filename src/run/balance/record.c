/* record.c — reads the batch shares of an earlier run from its metrics.
 *
 * A change is one line per replica, in their order.  A resumed run logs its first shares again,
 * and these replace a change of the same step, which a kill may have left incomplete.
 * A run that repeats them keeps a copy in its manifest, so it resumes without the earlier folder. */

#include "base/system/directory.h"
#include "base/text.h"
#include "comm/comm.h"
#include "run/balance/balance.h"
#include "run/checkpoint/description.h"
#include "run/internals.h"
#include "run/metrics/metrics.h"

#include <string.h>

static const char manifest_key[] = "batch_share_changes";

typedef struct record {
    const char *folder;
    const tally_items *samples;
    uint64_t *changes; /* owned; as in batch_shares */
    size_t count, capacity;
} record;

static size_t width_of(const record *r)
{
    return 1 + r->samples->workers;
}

static tally_status fail_mismatch(const record *r)
{
    return TALLY_FAIL(
        OPTION,
        "--batch-shares %s: its shares are not those of %zu replicas with a global "
        "batch size of %llu; use the ranks and the batch size of that run",
        r->folder, r->samples->workers, (unsigned long long)r->samples->total);
}

static tally_status add_line(void *context, uint64_t step, tally_reading line)
{
    record *r = context;
    const size_t width = width_of(r), bytes = width * sizeof *r->changes;
    uint64_t replica;

    if (!tally_text_count(line.name, &replica) || replica >= r->samples->workers ||
        !(line.value >= 1 && line.value <= (double)r->samples->total))
        return fail_mismatch(r);
    if (r->count == 0 || r->changes[(r->count - 1) * width] != step) {
        TALLY_TRY(tally_array_reserve(&r->changes, &r->capacity, r->count + 1, bytes));
        memset(r->changes + r->count++ * width, 0, bytes);
    }
    uint64_t *change = r->changes + (r->count - 1) * width;

    change[0] = step;
    change[1 + replica] = (uint64_t)line.value;
    return TALLY_OK;
}

static bool divides_batch(const tally_items *samples, const uint64_t *counts)
{
    uint64_t sum = 0;

    for (size_t k = 0; k < samples->workers; k++) {
        if (counts[k] < samples->min || counts[k] > samples->total) return false;
        sum += counts[k];
    }
    return sum == samples->total;
}

bool run_store_shares(const batch_shares *s, json_t *manifest)
{
    const size_t width = 1 + s->samples.workers;
    json_auto_t *changes = json_array();
    int failed = 0;

    for (size_t i = 0; i < s->change_count; i++) {
        json_t *change = json_array();

        for (size_t k = 0; k < width; k++)
            failed |= json_array_append_new(
                change, json_integer((json_int_t)s->changes[i * width + k]));
        failed |= json_array_append_new(changes, change);
    }
    return !failed &&
           (!s->change_count || json_object_set(manifest, manifest_key, changes) == 0);
}

/* Reads nothing if the resumed run has no copy of that folder's shares. */
static tally_status read_copy(record *r, const char *resumed)
{
    const size_t width = width_of(r);
    json_auto_t *description = NULL;

    TALLY_TRY(tally_description_find(&description, resumed));
    const json_t *changes = json_object_get(description, manifest_key);

    if (strcmp(tally_description_option(description, "batch_shares"), r->folder) != 0)
        return TALLY_OK;
    for (; r->count < json_array_size(changes); r->count++) {
        const json_t *change = json_array_get(changes, r->count);

        if (json_array_size(change) != width) return fail_mismatch(r);
        TALLY_TRY(tally_array_reserve(&r->changes, &r->capacity, r->count + 1,
                                      width * sizeof *r->changes));
        for (size_t k = 0; k < width; k++)
            r->changes[r->count * width + k] =
                (uint64_t)json_integer_value(json_array_get(change, k));
    }
    return TALLY_OK;
}

static tally_status read_metrics(record *r)
{
    bool exists;

    TALLY_TRY(tally_directory_has(r->folder, "metrics.jsonl", &exists));
    if (!exists)
        return TALLY_FAIL(
            OPTION,
            "--batch-shares %s is neither a run folder nor a list of positive "
            "numbers such as 1x1x2x4",
            r->folder);
    return tally_metrics_visit_run(r->folder, BATCH_SHARE_METRIC, add_line, r);
}

static tally_status read_changes(record *r, const char *resumed)
{
    if (resumed) TALLY_TRY(read_copy(r, resumed));
    if (r->count == 0) TALLY_TRY(read_metrics(r));
    if (r->count == 0)
        return TALLY_FAIL(OPTION, "--batch-shares %s: that run has recorded no shares",
                          r->folder);
    for (size_t i = 0; i < r->count; i++)
        if (!divides_batch(r->samples, r->changes + i * width_of(r) + 1))
            return fail_mismatch(r);
    return TALLY_OK;
}

tally_status run_read_shares(tally_run *run)
{
    batch_shares *s = &run_internals_of(run)->balance.shares;
    tally_arena *memory = &run_internals_of(run)->memory;
    tally_comm *c = run->comm;
    record r = {.folder = run->options->batch_shares, .samples = &s->samples};
    const tally_status status = c->rank == 0 ? read_changes(&r, run->resume) : TALLY_OK;
    const size_t bytes = width_of(&r) * sizeof *r.changes;

    if (r.changes) r.changes = tally_arena_adopt(memory, r.changes);
    TALLY_TRY(tally_agree(c, status));
    TALLY_TRY(comm_broadcast(c, 0, &r.count, sizeof r.count));
    if (c->rank != 0) r.changes = tally_arena_allocate(memory, r.count, bytes);
    TALLY_TRY(
        tally_agree(c, tally_arena_check(memory, "%zu changes of shares", r.count)));
    s->changes = r.changes;
    s->change_count = r.count;
    return comm_broadcast(c, 0, r.changes, r.count * bytes);
}
