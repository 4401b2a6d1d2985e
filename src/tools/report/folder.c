/* folder.c — what a report reads of a run folder: manifest, metrics, verdict, tensors.
 *
 * A run that is not over may be read: the last line of its metrics may be cut off. */

#include "tools/report/folder.h"

#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "model/weights/weight_files.h"
#include "plan/cost/choice.h"
#include "run/checkpoint/checkpoint.h"
#include "run/checkpoint/description.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool has_two_clocks(const report_run *r)
{
    const report_column *c = report_run_column(r, "clock_changed");

    for (size_t i = 0; c && i < c->count; i++)
        if (c->value[i] > 0) return true;
    return false;
}

/* Seconds on two clocks have no sum. */
static void drop_times(report_run *r)
{
    size_t columns = 0, entries = 0;

    for (report_column *c = r->columns; c < r->columns + r->column_count; c++)
        if (strstr(c->name, "seconds")) {
            free(c->row);
            free(c->value);
        } else
            r->columns[columns++] = *c;
    for (size_t i = 0; i < r->entry_count; i++)
        if (!strstr(r->entries[i].name, "seconds"))
            r->entries[entries++] = r->entries[i];
    r->column_count = columns;
    r->entry_count = entries;
}

static tally_status read_metrics(report_run *r)
{
    char path[TALLY_PATH_MOST], where[TALLY_PATH_MOST];
    TALLY_SCOPED char *text = NULL;
    size_t n;
    int number = 1;

    TALLY_TRY(tally_path(path, "%s/metrics.jsonl", r->path));
    TALLY_TRY(tally_file_read(path, SIZE_MAX / 2, &text, &n));
    for (size_t at = 0; at < n; number++) {
        const char *end = memchr(text + at, '\n', n - at);

        if (!end) {
            r->torn = true;
            break;
        }
        TALLY_TRY(tally_path(where, "%s:%d", path, number));
        if (!memchr(text + at, '\0',
                    (size_t)(end - text) - at)) /* a hole after a power cut */
            TALLY_TRY(
                report_run_add_line(r, where, text + at, (size_t)(end - text) - at));
        at = (size_t)(end - text) + 1;
    }
    if (has_two_clocks(r)) drop_times(r);
    return TALLY_OK;
}

/* The bytes of all ranks for each byte of rank 0, in a run without totals.  A reply is about as long as
 * the push that it answers. */
static double estimate_byte_ratio(const report_run *r)
{
    const char *text =
        tally_spec_value(NULL, report_run_option(r, "trainer"), "servers").at;
    const double servers = text ? strtod(text, NULL) : 0;

    return servers > 0 ? 2 * servers : report_run_number(r, "ranks");
}

/* Only rank 0 logs during a run, so its curve is scaled to the total.  If it sent nothing, the steps are. */
static tally_status scale_bytes(report_run *r)
{
    const report_column *own = report_run_column(r, "exchange/bytes_sent");

    if (!own) return TALLY_OK;
    double *values = tally_arena_allocate(&r->strings, own->count, sizeof *values);
    const double ratio = r->counted_own_bytes > 0
                             ? r->counted_bytes / r->counted_own_bytes
                             : estimate_byte_ratio(r);
    const double per_step =
        r->counted_own_bytes > 0
            ? 0
            : r->counted_bytes / fmax((double)report_run_steps(r), 1);

    TALLY_TRY(tally_arena_check(&r->strings, "the bytes of %s", r->path));
    for (size_t i = 0; i < own->count; i++)
        values[i] =
            rint(ratio * own->value[i] + per_step * (double)r->steps[own->row[i]]);
    r->bytes =
        (report_column){REPORT_ALL_BYTES, own->count, .row = own->row, .value = values};
    return TALLY_OK;
}

/* ---- the verdict ---- */

/* Whether an array has n counts. */
static bool has_counts(const json_t *row, size_t n)
{
    size_t good = 0;

    for (size_t i = 0; i < json_array_size(row); i++)
        good += json_is_integer(json_array_get(row, i));
    return json_array_size(row) == n && good == n;
}

static bool is_verdict(const json_t *v)
{
    const json_t *names = json_object_get(v, "classes"),
                 *rows = json_object_get(v, "confusion");
    size_t n = json_array_size(names);

    if (!names) return json_is_number(json_object_get(v, "mean_absolute_error"));
    for (size_t i = 0; i < n; i++)
        if (!json_is_string(json_array_get(names, i)) ||
            !has_counts(json_array_get(rows, i), n))
            return false;
    return n > 0 && json_array_size(rows) == n;
}

/* A run may have none, such as one that has not ended. */
static tally_status read_verdict(report_run *r)
{
    char path[TALLY_PATH_MOST], *text;
    size_t n;
    bool exists;

    TALLY_TRY(tally_path(path, "%s/verdict.json", r->path));
    TALLY_TRY(tally_file_look(path, &exists, NULL));
    if (!exists) return TALLY_OK;
    TALLY_TRY(tally_file_read(path, 1 << 24, &text, &n));
    r->verdict = json_loadb(text, n, 0, NULL);
    free(text);
    if (is_verdict(r->verdict)) return TALLY_OK;
    return TALLY_FAIL(
        FORMAT, "%s holds neither a confusion matrix nor regression scores", path);
}

/* ---- tensors ---- */

static tally_status add_tensor(report_run *r, const tally_array *a)
{
    char shape[256] = "1";
    size_t used = 0;
    uint64_t weights = 1;

    for (size_t i = 0; i < a->dimensions; i++) {
        tally_text_append(shape, sizeof shape, &used, "%s%zu", i ? " x " : "",
                          a->shape[i]);
        weights *= a->shape[i];
    }
    TALLY_TRY(tally_array_reserve(&r->tensors, &r->tensor_room, r->tensor_count + 1,
                                  sizeof *r->tensors));
    r->tensors[r->tensor_count++] =
        (report_tensor){tally_arena_adopt(&r->strings, strdup(a->name)),
                        tally_arena_adopt(&r->strings, strdup(shape)), weights};
    return tally_arena_check(&r->strings, "%s", a->name);
}

static tally_status read_weights_file(report_run *r, const char *path)
{
    __attribute__((cleanup(tally_weight_files_close))) tally_weight_files file = {0};

    TALLY_TRY(tally_weight_files_read(&file, path));
    for (size_t i = 0; i < file.count; i++)
        TALLY_TRY(add_tensor(r, &file.arrays[i]));
    return TALLY_OK;
}

/* A pipeline writes one file for each stage. */
static tally_status read_tensors_of(report_run *r, uint64_t step)
{
    char folder[TALLY_PATH_MOST], path[TALLY_PATH_MOST], name[32];
    TALLY_SCOPED_MANIFEST m = {0};
    bool exists;

    TALLY_TRY(tally_checkpoint_path(folder, r->path, step, ""));
    TALLY_TRY(tally_manifest_read(&m, folder));
    if (m.data_hash)
        snprintf(r->data_hash, sizeof r->data_hash, "%016" PRIx64, m.data_hash);
    for (int stage = 0;; stage++) {
        tally_numbered_name(name, sizeof name, "weights", stage);
        TALLY_TRY(tally_path(path, "%s/%s", folder, name));
        TALLY_TRY(tally_file_look(path, &exists, NULL));
        if (!exists && stage > 0) return TALLY_OK;
        if (!exists) break;
        TALLY_TRY(read_weights_file(r, path));
    }
    TALLY_TRY(tally_path(path, "%s/%s", folder, tally_weights_name));
    return read_weights_file(r, path);
}

/* A report without tensors is a report still: what keeps them from it is told in it. */
static tally_status read_tensors(report_run *r)
{
    char best[TALLY_PATH_MOST];
    uint64_t *steps = NULL;
    size_t count = 0;
    tally_status status = tally_checkpoint_list(r->path, &steps, &count);

    if (!status && count)
        status = read_tensors_of(r, r->saved_step = steps[0]);
    else if (!status)
        snprintf(r->note, sizeof r->note, "there is no checkpoint yet");
    if (!status) status = tally_checkpoint_find_best(r->path, best, &r->best_step);
    free(steps);
    if (!status || status == TALLY_MEMORY) return status;
    snprintf(r->note, sizeof r->note, "%s", tally_error_sentence());
    tally_error_clear();
    return TALLY_OK;
}

/* ---- open and close ---- */

tally_status report_run_open(report_run *r, const char *path)
{
    *r = (report_run){0};
    r->path = tally_arena_adopt(&r->strings, strdup(path));
    TALLY_TRY(tally_arena_check(&r->strings, "the path %s", path));
    for (size_t n = strlen(r->path); n > 1 && r->path[n - 1] == '/'; n--)
        r->path[n - 1] = '\0';
    const char *slash = strrchr(r->path, '/');
    r->name = slash && slash[1] ? slash + 1 : r->path;
    TALLY_TRY(tally_description_read(&r->manifest, r->path));
    r->options = json_object_get(r->manifest, "options");
    snprintf(r->data_hash, sizeof r->data_hash, "%s",
             tally_json_text_at(json_object_get(r->manifest, "files"), "data"));
    r->used = report_used_options(r->options);
    if (r->options && !r->used)
        return TALLY_FAIL(MEMORY, "no memory for the options of %s", path);
    TALLY_TRY(read_metrics(r));
    TALLY_TRY(scale_bytes(r));
    TALLY_TRY(read_verdict(r));
    return read_tensors(r);
}

void report_run_close(report_run *r)
{
    for (size_t i = 0; i < r->column_count; i++) {
        free(r->columns[i].row);
        free(r->columns[i].value);
    }
    free(r->columns);
    free(r->entries);
    free(r->tensors);
    free(r->steps);
    tally_arena_free(&r->strings);
    json_decref(r->manifest);
    json_decref(r->used);
    json_decref(r->stored);
    json_decref(r->given);
    json_decref(r->words);
    json_decref(r->verdict);
    *r = (report_run){0};
}

const char *report_run_option(const report_run *r, const char *name)
{
    return tally_json_text_at(r->options, name);
}

const char *report_run_used(const report_run *r, const char *name)
{
    return tally_json_text_at(r->used, name);
}

const char *report_run_key(const report_run *r, const char *name)
{
    return tally_json_text_at(r->stored, name);
}

double report_run_number(const report_run *r, const char *name)
{
    return json_number_value(json_object_get(r->manifest, name));
}

int report_run_ranks(const report_run *r)
{
    return (int)fmin(fmax(report_run_number(r, "ranks"), 1), 1e9);
}

int report_given_ranks(const report_run *r)
{
    auto_choice choice;

    auto_choice_read(&choice, json_object_get(r->manifest, "auto"));
    /* The run may have been resumed on other ranks than it had chosen. */
    return report_run_ranks(r) +
           (choice.ranks == report_run_ranks(r) ? choice.idle_ranks : 0);
}

const char *report_attack(const report_run *r)
{
    const char *attack = report_run_option(r, "attack");

    return strcmp(attack, "none") == 0 ? "" : attack;
}

/* What ranks did, and the loss of test rows, are told at the end of each process: those
 * of an earlier one are not the run's. */
bool report_has_ended(const report_run *r)
{
    const report_column *test = report_run_column(r, "test/loss");

    if (test && test->row[test->count - 1] + 1 == r->rows) return true;
    return r->entry_count > 0 && r->entries_step >= report_run_steps(r);
}

size_t report_run_matrices(const report_run *r)
{
    size_t matrices = 0;

    for (size_t i = 0; i < r->tensor_count; i++)
        matrices += strchr(r->tensors[i].shape, 'x') != NULL;
    return matrices;
}
