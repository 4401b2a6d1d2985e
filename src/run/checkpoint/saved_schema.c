/* saved_schema.c — the data schema of an earlier run, for a run that builds on it.
 *
 *     "schema": {...}      columns, scaling and classes, as the data source reports them
 *     "held_out": "1"      the seed of the validation split
 *     "blocks": "9f..."    in block order, the hash of the division into blocks
 *     "validates": false   the held-out rows are not those with which the run began
 *     "files": {...}       the list of files, which run/data/files.c reads and writes
 *
 * They are in the run's description, and so in each checkpoint. */

#include "run/checkpoint/saved_schema.h"

#include "base/declaration.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "data/json.h"
#include "data/order/order.h"
#include "model/pretrained/pretrained.h"
#include "plan/request/settings.h"
#include "run/checkpoint/description.h"
#include "run/data/files.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A stored spec may leave out keys that have their default.  The same files are the same data in any encoding. */
static bool is_same_source(const char *stored, const char *spec)
{
    char before[TALLY_SPEC_MOST], now[TALLY_SPEC_MOST];
    const tally_about *about = NULL, *other = NULL;
    void *options = NULL, *others = NULL;

    if (strcmp(stored, spec) == 0) return true;
    const bool is_valid =
        !tally_family_open(&tally_source_family, stored, &about, &options) &&
        !tally_family_open(&tally_source_family, spec, &other, &others);
    bool is_same = is_valid && about == other;

    for (const tally_option *o = is_same ? about->options : NULL; o && o->name; o++)
        is_same &=
            strstr(o->name, "encoding") ||
            (!tally_option_print(o, options, before, sizeof before) &&
             !tally_option_print(o, others, now, sizeof now) && !strcmp(before, now));
    if (options) tally_options_close(about, options);
    if (others) tally_options_close(other, others);
    if (!is_valid) tally_error_clear();
    return is_same;
}

/* A run that only takes the weights renders chat templates exactly, may replace the adopted ones with
 * --data.templates, and may have a larger table. */
static void prepare_for_new_run(json_t *schema, const tally_run *run)
{
    json_object_del(schema, "chat_is_guessed");
    if (tally_spec_has_key(run->options->data, "templates"))
        json_object_del(json_object_get(schema, "chat_settings"), "adopted");
    if (json_object_get(schema, "one_unit"))
        json_object_set_new(schema, "one_unit", json_string("if_small"));
}

static tally_status extract(tally_saved_schema *m, const tally_run *run,
                            const json_t *description)
{
    json_t *schema = json_object_get(description, "schema");

    m->found = true;
    m->epochs = tally_description_count(description, "epochs");
    m->steps = tally_description_count(description, "steps");
    m->holds_out = json_object_get(description, "held_out") != NULL;
    m->has_same_data = is_same_source(tally_description_option(description, "data"),
                                      run->options->data);

    m->order = strtoull(tally_json_text_at(description, "blocks"), NULL, 16);
    m->is_unchecked = json_object_get(description, UNCHECKED_DATA_KEY) != NULL;
    m->skips_validation = (run->resume || run->like || m->has_same_data) &&
                          json_is_false(json_object_get(description, "validates"));
    snprintf(m->shards, sizeof m->shards, "%s",
             tally_description_option(description, "shards"));
    m->apart = strtoull(m->holds_out ? tally_json_text_at(description, "held_out")
                                     : tally_description_option(description, "seed"),
                        NULL, 10);
    if (!run->resume && !run->like) {
        if (!schema) return TALLY_OK;
        prepare_for_new_run(schema, run);
    }
    m->schema = schema ? json_dumps(schema, JSON_COMPACT) : strdup("");
    return m->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a schema");
}

tally_status tally_saved_schema_find(tally_saved_schema *m, const tally_run *run)
{
    const char *path = run->resume ? run->resume : run->options->start;
    json_auto_t *description = NULL;

    *m = (tally_saved_schema){0};
    if (run->like) path = run->like;
    if (!path) return TALLY_OK;
    if (run->like && tally_pretrained_is_folder(path) &&
        tally_spec_provides(&tally_model_family, run->options->model,
                            "pretrained_classifier"))
        TALLY_TRY(tally_description_of_published(&description, path, false));
    else
        TALLY_TRY(tally_description_find(&description, path));
    return description ? extract(m, run, description) : TALLY_OK;
}

tally_status tally_saved_schema_write(const job_outline *job, json_t *description)
{
    const tally_source *s = job->source;
    int bad = 0;

    if (!s) return TALLY_OK;
    const tally_order *order = tally_sampler_order(job->sampler);

    if (job->sampler->held_out)
        bad |= json_object_set_new(description, "held_out",
                                   json_sprintf("%" PRIu64, job->sampler->apart));
    if (order)
        bad |= json_object_set_new(description, "blocks",
                                   json_sprintf("%016" PRIx64, order->hash));
    if (job->sampler->held_out && !job->sampler->validate_count)
        bad |= json_object_set_new(description, "validates", json_false());
    if (s->schema && *s->schema)
        bad |= json_object_set_new(description, "schema",
                                   json_loads(s->schema, JSON_REJECT_DUPLICATES, NULL));
    bad |= !run_files_describe(job->files, description);
    return bad ? TALLY_FAIL(MEMORY, "no memory for the manifest") : TALLY_OK;
}
