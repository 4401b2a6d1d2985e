/* folders.c — keeps a benchmark's runs in DIR/METHOD/hosts-N/seed-S, and writes their report.
 *
 * Each is an ordinary run folder with one more file, bench.json.  Rank 0 writes it before the run
 * starts, and adds "result" when it has finished.  A folder without that file is never cleared.
 * An interrupted run starts again, since its time would otherwise be that of two processes. */

#include "tools/bench/runner/folders.h"

#include "base/system/directory.h"
#include "data/json.h"
#include "parallel/plugin/plugins.h"
#include "run/checkpoint/lock.h"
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

/* ---- the runs that the folder has ---- */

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
    json_auto_t *record = NULL;

    TALLY_TRY(read_record(folder, &record));
    if (!json_object_get(record, "result")) return TALLY_OK;
    TALLY_TRY(bench_conditions_check_record(r, folder, record));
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
    r->conditions = &r->folders->conditions;
    TALLY_TRY(bench_conditions_open(r, shared));
    return tally_agree(r->comm, r->comm->rank == 0 ? check_output(r) : TALLY_OK);
}

void bench_folders_close(bench_folders *f)
{
    tally_lock_release(&f->lock);
    bench_conditions_close(&f->conditions);
}

/* ---- a run ---- */

/* result may be NULL. */
static tally_status write_record(const bench_runner *r, json_t *result)
{
    const bench_conditions *now = r->conditions;
    json_auto_t *record =
        json_pack("{s:s s:O s:O s:O s:O* s:O*}", "method", r->row->method, "options",
                  now->options, "data", now->data, "files",
                  json_object_get(now->files, r->row->method), "tuning", r->row->tuning,
                  "result", result);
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
    if (*state != RUN_FINISHED) {
        TALLY_TRY(bench_conditions_check_files(r));
        return write_record(r, NULL);
    }
    if (!r->row->tuning)
        r->row->tuning = json_incref(json_object_get(record, "tuning"));
    /* A record without hashes gets the present ones, so that later changes are found. */
    return json_object_get(record, "files") ? TALLY_OK : write_record(r, r->result);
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
