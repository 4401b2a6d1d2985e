/* conditions.c — what the runs in a benchmark's folder must share: options, data and input files. */

#include "tools/bench/runner/conditions.h"

#include "base/aliases.h"
#include "tools/bench/html/html.h"
#include "tools/bench/runner/inputs.h"
#include "tools/bench/runner/subset.h"

#include <inttypes.h>
#include <string.h>

/* ---- those of this command ---- */

/* The command's own flags that change a run. */
static void add_flags(json_t *options, const cli_flag *flags)
{
    for (const cli_flag *f = flags; f->name; f++) {
        TALLY_SCOPED_STRBUF text = {0};

        if (!tally_config_field_is_of(f->name,
                                      "target target-loss look-every trials vary"))
            continue;
        for (size_t i = 0; (i == 0 || i < f->most) && f->text[i]; i++)
            report_add(&text, "%s%s", i ? " " : "", f->text[i]);
        if (text.n) json_object_set_new(options, f->name, json_string(text.at));
    }
}

/* Seeds and hosts may be added later. */
static json_t *options_of(const bench_runner *r, const settings *shared)
{
    const tally_comm *c = r->comm;
    json_t *options = json_object();

    for (const setting *x = shared->at; x < shared->at + shared->count; x++)
        if (strcmp(x->name, "seed") != 0 && strcmp(x->name, "comm.ranks") != 0)
            json_object_set_new(
                options, x->name,
                json_string(tally_settings_winner(shared, x->name)->value));
    add_flags(options, r->call->grammar.flags);
    if (r->fairness->same_recipe)
        json_object_set_new(options, "same-recipe",
                            json_sprintf("that of %d ranks", c->size));
    if (!c->ops->spend || r->call->network.ranks_per_host)
        json_object_set_new(options, "ranks-per-host",
                            c->nodes > 1 ? json_sprintf("%d", c->size / c->nodes)
                                         : json_string("all"));
    return options;
}

/* Some data depends on the seed, so this always has the seed 0. */
static tally_status hash_data(tally_comm *c, tally_run *run, void *context)
{
    const bench_runner *r = context;
    const bench_candidate *x = r->row->candidate;

    TALLY_TRY(bench_candidate_open_run(x, c, -bench_candidate_seed(x), NULL, run));
    if (c->rank == 0 && run->f->source)
        json_object_set_new(r->conditions->data, run->options->data,
                            json_sprintf("%016" PRIx64, run->f->source->hash));
    return TALLY_OK;
}

/* The runner reports the rows that are refused. */
static tally_status hash_all_data(bench_runner *r)
{
    json_auto_t *seen = json_object();

    for (r->row = r->rows; r->row < r->rows + r->count; r->row++) {
        const char *spec = html_text(r->row->candidate->options, "data");

        if (json_object_get(seen, spec)) continue;
        const tally_status status =
            bench_subset_run(r->comm, r->row->hosts, r->call->failure, hash_data, r);

        if (status && !(bench_candidate_outcome(status) && tally_error_agreed()))
            return status;
        if (!status) json_object_set(seen, spec, json_true());
        tally_error_clear();
    }
    return TALLY_OK;
}

static tally_status hash_files(const bench_runner *r, const bench_row *row,
                               json_t **files)
{
    return bench_inputs_hash(row->candidate, r->fairness->vary,
                             r->conditions->file_cache, files);
}

static tally_status hash_all_files(const bench_runner *r)
{
    for (const bench_row *row = r->rows; row < r->rows + r->count; row++) {
        json_auto_t *files = NULL;

        TALLY_TRY(hash_files(r, row, &files));
        if (json_object_set(r->conditions->files, row->method, files))
            return TALLY_FAIL(MEMORY, "no memory for the inputs of %s", row->name);
    }
    return TALLY_OK;
}

tally_status bench_conditions_open(bench_runner *r, const settings *shared)
{
    *r->conditions = (bench_conditions){.options = options_of(r, shared),
                                        .data = json_object(),
                                        .files = json_object(),
                                        .file_cache = json_object()};
    TALLY_TRY(hash_all_data(r));
    return tally_agree(r->comm, r->comm->rank == 0 ? hash_all_files(r) : TALLY_OK);
}

void bench_conditions_close(bench_conditions *c)
{
    json_decref(c->options);
    json_decref(c->data);
    json_decref(c->files);
    json_decref(c->file_cache);
}

/* ---- comparing ---- */

/* The first key of `a` that has another value in `b`, or NULL. */
static const char *find_difference(json_t *a, const json_t *b, bool may_lack)
{
    for (void *at = json_object_iter(a); at; at = json_object_iter_next(a, at)) {
        const json_t *other = json_object_get(b, json_object_iter_key(at));

        if ((other || !may_lack) && !json_equal(json_object_iter_value(at), other))
            return json_object_iter_key(at);
    }
    return NULL;
}

/* The first key that is not in both with the same value, or NULL. */
static const char *find_any_difference(json_t *a, json_t *b)
{
    const char *key = find_difference(a, b, false);

    return key ? key : find_difference(b, a, false);
}

static const char *value_in(const json_t *options, const char *key)
{
    return json_object_get(options, key) ? html_text(options, key) : "not given";
}

/* Other methods may read other files.  A record need not have hashes of files. */
static tally_status check_files(const bench_runner *r, const char *folder,
                                const json_t *record)
{
    json_t *stored = json_object_get(record, "files"), *files;
    const char *method;

    if (!stored) return TALLY_OK;
    json_object_foreach(r->conditions->files, method, files)
    {
        const char *path = strcmp(method, html_text(record, "method")) == 0
                               ? find_any_difference(files, stored)
                               : find_difference(files, stored, true);

        if (path)
            return TALLY_FAIL(
                MISMATCH,
                "%s was trained with other inputs: %s has changed; choose another --output",
                folder, path);
    }
    return TALLY_OK;
}

tally_status bench_conditions_check_record(const bench_runner *r, const char *folder,
                                           const json_t *record)
{
    const bench_conditions *now = r->conditions;
    json_t *options = json_object_get(record, "options");
    const char *key = find_any_difference(now->options, options),
               *data =
                   find_difference(now->data, json_object_get(record, "data"), true);

    if (key)
        return TALLY_FAIL(
            MISMATCH,
            "%s was trained with other options: --%s was %s, and is now %s; choose another --output",
            folder, tally_flag_label(key, (char[TALLY_LABEL_MOST]){0}),
            value_in(options, key), value_in(now->options, key));
    if (data)
        return TALLY_FAIL(
            MISMATCH,
            "%s was trained on other data: the contents of %s have changed; choose another --output",
            folder, data);
    return check_files(r, folder, record);
}

tally_status bench_conditions_check_files(const bench_runner *r)
{
    json_t *before = json_object_get(r->conditions->files, r->row->method);
    json_auto_t *files = NULL;

    TALLY_TRY(hash_files(r, r->row, &files));
    const char *path = find_any_difference(files, before);

    return path ? TALLY_FAIL(MISMATCH, "%s has changed during the benchmark", path)
                : TALLY_OK;
}
