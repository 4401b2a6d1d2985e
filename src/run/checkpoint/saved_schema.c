/* saved_schema.c — what the data of an earlier run meant, for one that builds on it.
 *
 *     "schema": {...}      columns, units and classes, as the source says them
 *     "held_out": "1"      the seed by which rows were held out
 *
 * Both are in the description of a run, and with it in each checkpoint.  Runs from before
 * lack them: their tables are read as they were then, and their seed held rows out. */

#include "run/checkpoint/saved_schema.h"

#include "run/checkpoint/description.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t count_of(const json_t *options, const char *name)
{
    const char *text = json_string_value(json_object_get(options, name));

    return text ? strtoull(text, NULL, 10) : 0;
}

static tally_status take(tally_saved_schema *m, const tally_run *run,
                         const json_t *description)
{
    const json_t *schema = json_object_get(description, "schema");
    const json_t *apart = json_object_get(description, "held_out");
    const json_t *options = json_object_get(description, "options");

    m->found = true;
    m->epochs = count_of(options, "epochs");
    m->steps = count_of(options, "steps");
    if (!apart) apart = json_object_get(options, "seed");
    if (json_is_string(apart)) m->apart = strtoull(json_string_value(apart), NULL, 10);
    /* First weights alone say nothing of the data that a run from before had. */
    if (!schema && !run->resume && !run->like) return TALLY_OK;
    m->schema = schema ? json_dumps(schema, JSON_COMPACT) : strdup("");
    return m->schema ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for a schema");
}

tally_status tally_saved_schema_find(tally_saved_schema *m, const tally_run *run)
{
    const char *path = run->resume ? run->resume : run->options->start;
    json_t *description;

    *m = (tally_saved_schema){0};
    if (run->like) path = run->like;
    if (!path) return TALLY_OK;
    TALLY_TRY(tally_description_find(&description, path));
    tally_status status = description ? take(m, run, description) : TALLY_OK;
    json_decref(description);
    return status;
}

void tally_saved_schema_close(tally_saved_schema *m)
{
    free(m->schema);
    *m = (tally_saved_schema){0};
}

tally_status tally_saved_schema_write(const job_outline *job, json_t *description)
{
    const tally_source *s = job->source;
    char apart[24];
    int bad = 0;

    if (!s) return TALLY_OK;
    snprintf(apart, sizeof apart, "%" PRIu64, job->sampler->apart);
    if (job->sampler->held_out)
        bad |= json_object_set_new(description, "held_out", json_string(apart));
    if (s->schema && *s->schema)
        bad |= json_object_set_new(description, "schema",
                                   json_loads(s->schema, JSON_REJECT_DUPLICATES, NULL));
    return bad ? TALLY_FAIL(MEMORY, "no memory for the manifest") : TALLY_OK;
}
