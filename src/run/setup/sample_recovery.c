/* sample_recovery.c — the record of the samples of an earlier run that has stored none.
 *
 * Its files are opened again, and its split is repeated. */

#include "run/setup/sample_recovery.h"

#include "tally/collective.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "comm/comm.h"
#include "data/files/record.h"
#include "data/holdout.h"
#include "data/json.h"
#include "data/order/order.h"
#include "data/source.h"
#include "data/split/summary.h"
#include "plan/request/stored_source.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"
#include "run/setup/earlier_samples.h"

#include <stdlib.h>

enum { FILE_BYTES_MAX = 64 << 20 };

static const char *earlier_path(const tally_run *run)
{
    return run->like ? run->like : run->options->start;
}

uint64_t run_earlier_data_hash(const tally_run *run, const json_t *description)
{
    const json_t *files = json_object_get(description, "files");
    const char *path = earlier_path(run);
    TALLY_SCOPED_MANIFEST m = {0};
    TALLY_SCOPED uint64_t *steps = NULL;
    char newest[TALLY_PATH_MOST];
    size_t count;

    if (files) return strtoull(tally_json_text_at(files, "data"), NULL, 16);
    if (tally_checkpoint_list(path, &steps, &count) ||
        (count && tally_checkpoint_path(newest, path, steps[0], "")) ||
        tally_manifest_read(&m, count ? newest : path)) {
        tally_error_clear(); /* an export has no checkpoint, and loading the weights reports other errors */
        return 0;
    }
    return strcmp(m.real, TALLY_REAL_DTYPE) == 0 ? m.data_hash : 0;
}

/* ---- the earlier data ---- */

/* An export has no list of files, so its data must be a single one. */
static bool is_small(const char *spec, const json_t *sets)
{
    uint64_t bytes = 0;

    for (size_t list = 0; list / 3 < json_array_size(sets); list++) {
        const json_t *files = json_object_get(json_array_get(sets, list / 3),
                                              tally_split_words[list % 3]);

        bytes += (uint64_t)json_integer_value(json_object_get(files, "bytes"));
    }
    if (!sets) bytes = stored_source_file_bytes(spec, &(tally_status){0});
    return bytes > 0 && bytes <= FILE_BYTES_MAX;
}

/* Files that were added to a folder are left out, as for a resumed run. */
static tally_status open_stored_files(tally_source *s, const json_t *description,
                                      json_t *sets)
{
    TALLY_SCOPED char *schema =
        json_dumps(json_object_get(description, "schema"), JSON_COMPACT);
    tally_file_record files = {.stored = sets, .is_resumed = true, .is_kept = true};
    tally_file_record *previous = tally_file_record_set(&files);
    const tally_status status = tally_source_open_as(
        s, tally_description_option(description, "data"), schema ? schema : "");

    tally_file_record_set(previous);
    tally_file_record_clear(&files);
    return status;
}

/* Close s also if it is not that run's data. */
static bool open_earlier_data(tally_source *s, const tally_run *run,
                              const json_t *description)
{
    json_t *sets = json_object_get(json_object_get(description, "files"), "sets");
    const uint64_t hash = run_earlier_data_hash(run, description);

    if (!hash || !is_small(tally_description_option(description, "data"), sets))
        return false;
    if (!open_stored_files(s, description, sets)) return s->hash == hash;
    tally_error_clear();
    return false;
}

/* A text and a graph keep it in their schemas. */
static bool has_own_record(const char *spec)
{
    return stored_source_is_text(spec) ||
           tally_spec_provides(&tally_source_family, spec, "graph_nodes");
}

/* ---- rows ---- */

static tally_status repeat_split(tally_source *s, const tally_saved_schema *earlier,
                                 const json_t *description, json_t **json)
{
    __attribute__((cleanup(tally_order_close))) tally_order order = {0};
    TALLY_SCOPED_SPLIT_RECORD record = {0};
    tally_sampler sampler;
    double size = 0;

    if (earlier->holds_out && !json_is_false(json_object_get(description, "validates")))
        TALLY_TRY(tally_holdout_parse(tally_description_option(description, "validate"),
                                      &size));
    if (size > 0) s->validate_count = 0;
    if (!earlier->order) TALLY_TRY(tally_source_stratify(s, earlier->apart, size));
    TALLY_TRY(tally_sampler_open(&sampler, s, earlier->apart,
                                 tally_holdout_count(size, s->train_count), 1, 1));
    if (earlier->order) {
        TALLY_TRY(tally_order_open(&order, &sampler, s, (order_ranks){0, 1},
                                   (shuffle_options){.window = 1}));
        if (order.hash != earlier->order)
            sampler.held_out = 0; /* any row may have been trained on */
    }
    return tally_rows_record_print(&record, s, &sampler, json);
}

json_t *run_recover_samples_locally(const tally_run *run,
                                    const tally_saved_schema *earlier,
                                    const json_t *description)
{
    __attribute__((cleanup(tally_source_close))) tally_source s = {0};
    json_t *record = NULL;

    if (json_object_get(description, CONTINUED_SPLIT_KEY) ||
        has_own_record(tally_description_option(description, "data")) ||
        !open_earlier_data(&s, run, description) ||
        !tally_source_has_fingerprints(&s) || !tally_source_fits_record(&s))
        return NULL;
    if (repeat_split(&s, earlier, description, &record)) tally_error_clear();
    return record;
}

tally_status run_recover_samples(tally_run *run, const tally_saved_schema *earlier,
                                 const json_t *description, json_t **record)
{
    tally_comm *c = run->comm;
    json_auto_t *own = c->rank == 0 && description
                           ? run_recover_samples_locally(run, earlier, description)
                           : NULL;
    TALLY_SCOPED char *text = own ? json_dumps(own, JSON_COMPACT) : NULL;
    uint64_t bytes = text ? strlen(text) : 0;

    *record = NULL;
    TALLY_TRY(comm_broadcast(c, 0, &bytes, sizeof bytes));
    if (!bytes) return TALLY_OK;
    if (!text) text = tally_allocate(bytes, 1);
    TALLY_TRY(tally_agree(
        c, text ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a record of samples")));
    TALLY_TRY(comm_broadcast(c, 0, text, bytes));
    *record = json_loadb(text, bytes, 0, NULL);
    return tally_agree(
        c,
        *record ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a record of samples"));
}

/* ---- texts and graphs ---- */

tally_status run_recover_schema(const tally_run *run, tally_saved_schema *earlier)
{
    const char *spec = run->options->data;
    __attribute__((cleanup(tally_source_close))) tally_source s = {0};
    json_auto_t *description = NULL;
    tally_status status = TALLY_OK;

    if (run->resume || !earlier->schema || !*earlier->schema ||
        earlier->has_same_data || !has_own_record(spec) ||
        (run->like && stored_source_is_text(spec) && tally_spec_has_key(spec, "test")))
        return TALLY_OK;
    TALLY_TRY(tally_description_find(&description, earlier_path(run)));
    const char *stored = tally_description_option(description, "data");

    if (json_object_get(json_object_get(description, "schema"), TALLY_SAMPLES_KEY) ||
        tally_spec_member(&tally_source_family, stored) !=
            tally_spec_member(&tally_source_family, spec) ||
        stored_source_has_same_training(stored, spec, &status) || status ||
        !open_earlier_data(&s, run, description))
        return status;
    json_auto_t *schema = json_loads(earlier->schema, JSON_ALLOW_NUL, NULL),
                *recovered = json_loads(s.schema, JSON_ALLOW_NUL, NULL);

    if (json_object_set(schema, TALLY_SAMPLES_KEY,
                        json_object_get(recovered, TALLY_SAMPLES_KEY)))
        return TALLY_OK;
    free(earlier->schema);
    earlier->schema = json_dumps(schema, JSON_COMPACT);
    return earlier->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a schema");
}
