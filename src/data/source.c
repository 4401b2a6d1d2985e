/* source.c — the family of sources: built in from list.def, or registered. */

#include "data/source.h"

#include "base/allocation.h"
#include "base/declaration.h"
#include "data/json.h"
#include "kernels/vector/ranges.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const tally_about *const members[] = {
#define SOURCE(name) &tally_source_##name.about,
#include "data/list.def"
#undef SOURCE
    NULL};

const tally_family tally_source_family = {
    .name = "data",
    .flag = "--data",
    .brief = "source of the training and test samples",
    .members = members,
};

tally_status tally_register_source(const tally_source_ops *ops)
{
    return tally_family_register(&tally_source_family, &ops->about);
}

tally_status tally_source_check_rows(const tally_source *s, const uint64_t *rows,
                                     size_t n, size_t count)
{
    for (size_t i = 0; i < n; i++)
        if (rows[i] >= count)
            return TALLY_FAIL(OPTION,
                              "data %s: sample %" PRIu64
                              " is out of range, expected less than %zu",
                              s->ops->about.name, rows[i], count);
    return TALLY_OK;
}

typedef struct request {
    const tally_source *source;
    tally_split split;
    const uint64_t *rows;
    tally_real *x;
    int32_t *label;
} request;

static tally_status fetch_range(const void *context, size_t first, size_t end)
{
    const request *r = context;
    const tally_source *s = r->source;

    return s->ops->fetch(s, r->split, r->rows + first, end - first,
                         r->x + first * s->features,
                         r->label + first * (s->labels ? s->labels : 1));
}

tally_status tally_source_fetch(const tally_source *s, tally_split split,
                                const uint64_t *rows, size_t n, tally_real *x,
                                int32_t *label)
{
    if (!tally_family_has_built_in(&tally_source_family, s->ops->about.name))
        return s->ops->fetch(s, split, rows, n, x, label);
    return tally_try_range(n, s->features, fetch_range,
                           &(request){s, split, rows, x, label});
}

/* Options become the source's, also after a failure. */
static tally_status open(tally_source *s, const tally_about *about, void *options)
{
    const void *table = about; /* the first field of its tally_source_ops */

    s->ops = table;
    s->options = options;
    tally_status status = s->ops->open(s);
    if (status) tally_source_close(s);
    return status;
}

static tally_status open_spec(tally_source *s, const char *spec, const char *schema,
                              bool lends)
{
    const tally_about *about;
    void *options;

    *s = (tally_source){.lends = lends};
    TALLY_TRY(tally_family_open(&tally_source_family, spec, &about, &options));
    s->schema = schema ? strdup(schema) : NULL;
    return open(s, about, options);
}

tally_status tally_source_open_as(tally_source *s, const char *spec, const char *schema)
{
    return open_spec(s, spec, schema, false);
}

tally_status tally_source_answer(tally_source *s, const tally_about *about,
                                 void *options, const char *schema)
{
    *s = (tally_source){.schema = schema ? strdup(schema) : NULL, .unlabelled = true};
    return open(s, about, options);
}

tally_status tally_source_open(tally_source *s, const char *spec)
{
    return tally_source_open_as(s, spec, NULL);
}

/* ---- once a machine ---- */

bool tally_source_lends(const char *spec)
{
    const tally_source_ops *ops =
        (const void *)tally_spec_member(&tally_source_family, spec);

    return ops && ops->lend;
}

static char *lend(const tally_source *s, const char *spec)
{
    TALLY_SCOPED char *rows = s->schema ? s->ops->lend(s) : NULL;
    char hash[24];

    if (!rows) return NULL;
    snprintf(hash, sizeof hash, "%" PRIx64, s->hash);
    json_auto_t *json =
        json_pack("{s:s, s:s, s:s, s:s, s:s}", "data", spec, "hash", hash, "note",
                  s->note, "schema", s->schema, "rows", rows);
    return json_dumps(json, JSON_COMPACT);
}

tally_status tally_source_open_lending(tally_source *s, const char *spec,
                                       const char *schema, char **loan)
{
    const tally_status status = open_spec(s, spec, schema, tally_source_lends(spec));

    *loan = !status && s->lends ? lend(s, spec) : NULL;
    return status;
}

static tally_status borrow(tally_source *s, const char *spec, const json_t *json)
{
    const tally_about *about;

    if (strcmp(tally_json_text_at(json, "data"), spec) != 0)
        return TALLY_FAIL(OPTION, "another rank on this machine has different data");
    TALLY_TRY(tally_family_open(&tally_source_family, spec, &about, &s->options));
    s->ops = (const void *)about;
    s->schema = strdup(tally_json_text_at(json, "schema"));
    s->hash = strtoull(tally_json_text_at(json, "hash"), NULL, 16);
    snprintf(s->note, sizeof s->note, "%s", tally_json_text_at(json, "note"));
    if (!s->schema) return TALLY_FAIL(MEMORY, "no memory for a schema");
    return s->ops->borrow(s, tally_json_text_at(json, "rows"));
}

tally_status tally_source_borrow(tally_source *s, const char *spec, const char *loan)
{
    json_auto_t *json = json_loads(loan, 0, NULL);

    *s = (tally_source){0};
    tally_status status = borrow(s, spec, json);
    if (status) tally_source_close(s);
    return status;
}

void tally_source_close(tally_source *s)
{
    free(s->schema);
    if (s->ops && s->ops->close) s->ops->close(s);
    if (s->ops) tally_options_close(&s->ops->about, s->options);
    *s = (tally_source){0};
}
