/* folders.c — keeps a benchmark's runs in DIR/METHOD/hosts-N/seed-S, and writes their report.
 *
 * Each is an ordinary run folder with one more file, bench.json.  Rank 0 writes it before the run
 * starts, and adds "result" when it has finished.  A folder without that file is never cleared.
 * An interrupted run starts again, since its time would otherwise be that of two processes. */

#include "tools/bench/runner/folders.h"

#include "base/aliases.h"
#include "base/system/directory.h"
#include "data/json.h"
#include "parallel/plugin/plugins.h"
#include "run/checkpoint/lock.h"
#include "tools/bench/runner/subset.h"
#include "tools/report/report.h"

#include <ctype.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define RECORD "bench.json"

/* ---- names ---- */

/* "topk:k=0.01" becomes "topk-k-0.01". */
static const char *name_of(const bench_row *row, char name[BENCH_ENTRY_MOST])
{
    snprintf(name, BENCH_ENTRY_MOST, "%s",
             bench_compare_name(row->method, (char[BENCH_ENTRY_MOST]){0}));
    for (char *p = name; *p; p++)
        if (!isalnum((unsigned char)*p) && (unsigned char)*p < 128 &&
            (p == name || !strchr("._+", *p)))
            *p = '-';
    return name;
}

static tally_status path_of(const bench_runner *r, const bench_row *row, uint64_t round,
                            char path[TALLY_PATH_MOST])
{
    return tally_path(path, "%s/%s/hosts-%d/seed-%" PRIu64, r->call->output,
                      name_of(row, (char[BENCH_ENTRY_MOST]){0}), row->hosts,
                      bench_candidate_seed(row->candidate) + round);
}

/* *record is NULL if the folder has none. */
static tally_status read_record(const char *folder, json_t **record)
{
    char path[TALLY_PATH_MOST];
    bool exists;

    TALLY_TRY(tally_path(path, "%s/" RECORD, folder));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    return exists ? tally_json_read(path, 0, record) : TALLY_OK;
}

/* ---- what the runs share ---- */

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
        json_object_set_new(r->folders->data, run->options->data,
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

static const char *value_in(const json_t *options, const char *key)
{
    return json_object_get(options, key) ? html_text(options, key) : "not given";
}

/* The run of a method that is no longer compared needs no plug-in. */
static tally_status check_method(const bench_runner *r, const char *folder,
                                 const json_t *record)
{
    const bench_row stored = {.method = html_text(record, "method")};
    const char *plugin = plugins_find_changed(json_object_get(record, "result"));
    char name[2][BENCH_ENTRY_MOST];

    for (const bench_row *row = r->rows; row < r->rows + r->count; row++) {
        if (strcmp(name_of(row, name[0]), name_of(&stored, name[1])) != 0) continue;
        if (plugin || strcmp(row->method, stored.method) != 0)
            return TALLY_FAIL(
                MISMATCH, "%s was trained with %s %s; remove %s/%s to train it again",
                folder, plugin ? "another version of" : "the method",
                plugin ? plugin : stored.method, r->call->output, name[0]);
    }
    return TALLY_OK;
}

static tally_status check_run(const bench_runner *r, const char *folder)
{
    const bench_folders *f = r->folders;
    json_auto_t *record = NULL;

    TALLY_TRY(read_record(folder, &record));
    if (!json_object_get(record, "result")) return TALLY_OK;
    json_t *options = json_object_get(record, "options");
    const char *key = find_difference(f->options, options, false),
               *data = find_difference(f->data, json_object_get(record, "data"), true);

    if (!key) key = find_difference(options, f->options, false);
    if (key)
        return TALLY_FAIL(
            MISMATCH,
            "%s was trained with other options: --%s was %s, and is now %s; choose another --output",
            folder, tally_flag_label(key, (char[TALLY_LABEL_MOST]){0}),
            value_in(options, key), value_in(f->options, key));
    if (data)
        return TALLY_FAIL(
            MISMATCH,
            "%s was trained on other data: the contents of %s have changed; choose another --output",
            folder, data);
    return check_method(r, folder, record);
}

/* Descends through the folders of methods, hosts and seeds. */
static tally_status check_below(const void *runner, const char *parent,
                                const char *name)
{
    const bench_runner *r = runner;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/%s", parent, name));
    if (!tally_is_directory(path)) return TALLY_OK;
    if (strcmp(parent, r->call->output) == 0)
        return tally_directory_visit(path, "hosts-*", check_below, r);
    return name[0] == 'h' ? tally_directory_visit(path, "seed-*", check_below, r)
                          : check_run(r, path);
}

static tally_status check_output(const bench_runner *r)
{
    const char *output = r->call->output;
    char name[2][BENCH_ENTRY_MOST];

    for (const bench_row *a = r->rows; a < r->rows + r->count; a++) {
        if (strcmp(name_of(a, name[0]), "lock") == 0 || strcmp(name[0], "plots") == 0 ||
            strcmp(name[0], "report.html") == 0)
            return TALLY_FAIL(OPTION, "%s: the name %s is reserved", a->method,
                              name[0]);
        for (const bench_row *b = r->rows; b < a; b++)
            if (strcmp(a->method, b->method) != 0 &&
                strcmp(name[0], name_of(b, name[1])) == 0)
                return TALLY_FAIL(OPTION, "%s and %s would share the folder %s",
                                  b->method, a->method, name[0]);
    }
    if (tally_exists_in(output, "manifest.json"))
        return TALLY_FAIL(
            BUSY, "%s already holds a run of tally train; choose another --output",
            output);
    TALLY_TRY(tally_directory_make(output));
    TALLY_TRY(tally_lock_take(&r->folders->lock, output, TALLY_LOCK_TIMEOUT));
    return tally_directory_visit(output, "*", check_below, r);
}

tally_status bench_folders_open(bench_runner *r, const settings *shared)
{
    r->folders->options = options_of(r, shared);
    r->folders->data = json_object();
    TALLY_TRY(hash_all_data(r));
    return tally_agree(r->comm, r->comm->rank == 0 ? check_output(r) : TALLY_OK);
}

void bench_folders_close(bench_folders *f)
{
    tally_lock_release(&f->lock);
    json_decref(f->options);
    json_decref(f->data);
}

/* ---- a run ---- */

/* result may be NULL. */
static tally_status write_record(const bench_runner *r, json_t *result)
{
    json_auto_t *record =
        json_pack("{s:s s:O s:O s:O* s:O*}", "method", r->row->method, "options",
                  r->folders->options, "data", r->folders->data, "tuning",
                  r->row->tuning, "result", result);
    TALLY_SCOPED char *text = json_dumps(record, JSON_INDENT(2));
    char path[TALLY_PATH_MOST];

    if (!text) return TALLY_FAIL(MEMORY, "no memory for the result of %s", r->folder);
    TALLY_TRY(tally_path(path, "%s/" RECORD, r->folder));
    TALLY_TRY(tally_directory_make(r->folder));
    return tally_file_replace(path, text, strlen(text));
}

/* Ranks that share a disk remove the same files.  If one remains, the run refuses the folder. */
static int remove_entry(const char *path, const struct stat *facts, int type,
                        struct FTW *place)
{
    (void)facts, (void)type;
    if (place->level > 0 && strcmp(path + place->base, RECORD) != 0) (void)remove(path);
    return 0;
}

typedef enum run_state { RUN_NEW, RUN_INTERRUPTED, RUN_FINISHED } run_state;

static tally_status find_state(bench_runner *r, run_state *state)
{
    json_auto_t *record = NULL;

    TALLY_TRY(read_record(r->folder, &record));
    if (!record && tally_file_exists(r->folder) && rmdir(r->folder) != 0)
        return TALLY_FAIL(
            BUSY, "%s was not written by tally bench train; choose another --output",
            r->folder);
    *state = json_object_update(r->result, json_object_get(record, "result")) == 0
                 ? RUN_FINISHED
             : record ? RUN_INTERRUPTED
                      : RUN_NEW;
    if (*state != RUN_FINISHED) return write_record(r, NULL);
    if (!r->row->tuning)
        r->row->tuning = json_incref(json_object_get(record, "tuning"));
    return TALLY_OK;
}

tally_status bench_folders_begin(bench_runner *r, bool *is_finished)
{
    enum { MAX_OPEN_FOLDERS = 8 };

    tally_comm *c = r->comm;
    run_state state = RUN_NEW;

    r->folder = r->folders->path;
    TALLY_TRY(tally_agree(c, path_of(r, r->row, r->round, r->folders->path)));
    TALLY_TRY(tally_agree(c, c->rank == 0 ? find_state(r, &state) : TALLY_OK));
    TALLY_TRY(comm_broadcast(c, 0, &state, sizeof state));
    if (state == RUN_INTERRUPTED)
        nftw(r->folder, remove_entry, MAX_OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS);
    *is_finished = state == RUN_FINISHED;
    return comm_barrier(c);
}

tally_status bench_folders_end(bench_runner *r, tally_status status)
{
    if (!status)
        return tally_agree(r->comm,
                           r->comm->rank == 0 ? write_record(r, r->result) : TALLY_OK);
    /* A refused run leaves no folder. */
    if (r->comm->rank == 0 && !tally_exists_in(r->folder, "manifest.json") &&
        tally_directory_remove(r->folder))
        for (int level = 0; level < 2; level++) {
            *strrchr(r->folders->path, '/') = '\0';
            rmdir(r->folders->path);
        }
    return TALLY_OK;
}

/* ---- the report ---- */

/* The baseline may also be one of the rows. */
static bool is_repeated(const bench_runner *r, const bench_row *row)
{
    for (const bench_row *other = r->rows; other < row; other++)
        if (other->hosts == row->hosts && strcmp(other->method, row->method) == 0)
            return true;
    return false;
}

/* Runs that have diverged are in the report too. */
tally_status bench_folders_report(const bench_runner *r)
{
    char page[TALLY_PATH_MOST], plots[TALLY_PATH_MOST], path[TALLY_PATH_MOST],
        name[BENCH_ENTRY_MOST];
    report_job j = {.out = r->call->html ? r->call->html : page,
                    .plots = r->call->plots ? r->call->plots : plots};
    TALLY_SCOPED char(*words)[TALLY_PATH_MOST] =
        tally_allocate(REPORT_RUNS_MOST, sizeof *words);

    if (!words) return TALLY_FAIL(MEMORY, "no memory for the report");
    TALLY_TRY(tally_path(page, "%s/report.html", r->call->output));
    TALLY_TRY(tally_path(plots, "%s/plots", r->call->output));
    for (const bench_row *row = r->rows; row < r->rows + r->count; row++)
        for (uint64_t round = 0; round < r->fairness->rounds; round++) {
            TALLY_TRY(path_of(r, row, round, path));
            if (!tally_exists_in(path, "manifest.json") || is_repeated(r, row))
                continue;
            TALLY_TRY(tally_path(words[j.count], "%s=%s",
                                 bench_compare_name(row->method, name), path));
            j.folders[j.count] = words[j.count];
            j.count++;
        }
    TALLY_TRY(report_write(&j));
    fprintf(stderr, "The report is in %s\n", r->call->html ? r->call->html : page);
    return TALLY_OK;
}
