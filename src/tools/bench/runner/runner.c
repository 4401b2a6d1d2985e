/* runner.c — trains the rows of a benchmark, each with several seeds.
 *
 * The rows take turns within a round, so that a change of the machine's load affects all of them.
 * Real and simulated ranks take the same path. */

#include "tools/bench/runner/runner.h"

#include "base/printable.h"
#include "tools/bench/html/html.h"
#include "tools/bench/runner/folders.h"
#include "tools/bench/runner/subset.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

tally_status bench_runner_open(bench_runner *r, size_t capacity)
{
    r->rows = calloc(capacity, sizeof *r->rows);
    return tally_agree(r->comm, r->rows ? TALLY_OK
                                        : TALLY_FAIL(MEMORY, "no memory for the rows"));
}

void bench_runner_close(bench_runner *r)
{
    for (bench_row *row = r->rows; r->count > 0; row++, r->count--) {
        if (row->adjusted) bench_candidate_close(row->adjusted);
        free(row->adjusted);
        json_decref(row->record);
        json_decref(row->tuning);
        json_decref(row->runs);
        json_decref(row->failure);
    }
    free(r->rows);
}

void bench_runner_add(bench_runner *r, bench_row row, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(row.name, sizeof row.name, format, arguments);
    va_end(arguments);
    tally_printable_make(row.name);
    row.runs = json_array();
    r->rows[r->count++] = row;
}

/* ---- progress ---- */

static void clear_progress(void)
{
    if (isatty(STDERR_FILENO)) fputs("\r\033[K", stderr);
}

static void print_warning(void *row, const char *message)
{
    clear_progress();
    fprintf(stderr, "tally: warning: %s: %s\n", ((const bench_row *)row)->name,
            message);
}

static void print_percent(void *row, const tally_run *run, uint64_t step, double loss,
                          double rate)
{
    (void)row, (void)loss, (void)rate;
    if (100 * step / run->steps != 100 * (step - 1) / run->steps)
        fprintf(stderr, "\r%3d %%", (int)(100 * step / run->steps));
}

static bool shows_progress(const bench_runner *r)
{
    return !r->fairness->quiet && r->comm->rank == 0;
}

static void print_run(const bench_runner *r, const char *state)
{
    if (!shows_progress(r)) return;
    fprintf(stderr, "run %zu of %zu: %s, round %zu%s\n",
            (size_t)r->round * r->count + (size_t)(r->row - r->rows) + 1,
            (size_t)r->fairness->rounds * r->count, r->row->name, (size_t)r->round + 1,
            state);
}

/* ---- failures ---- */

static const char *hint_of(const bench_row *row)
{
    return row->is_baseline ? " (see --baseline)" : "";
}

/* The other required rows that remain, or with a reason, that have not failed for that reason. */
static size_t count_others(const bench_runner *r, const char *reason)
{
    size_t count = 0;

    for (const bench_row *row = r->rows; row < r->rows + r->count; row++)
        count += row != r->row && !row->is_optional &&
                 (reason ? strcmp(html_text(row->failure, "reason"), reason) != 0
                         : !row->failure);
    return count;
}

/* The error gets the name of its row, unless it is that of all rows. */
static tally_status name_failure(const bench_runner *r, tally_status status)
{
    tally_error error;
    char named[sizeof r->row->name + 32 + sizeof error.sentence];

    tally_error_save(&error);
    if (r->lacks_data || (!r->row->is_optional && !count_others(r, error.sentence) &&
                          count_others(r, "")))
        return status;
    snprintf(named, sizeof named, "%s%s: %s", r->row->name, hint_of(r->row),
             error.sentence);
    memcpy(error.sentence, named, sizeof error.sentence - 1);
    error.sentence[sizeof error.sentence - 1] = '\0';
    tally_error_restore(&error);
    return status;
}

/* Other failures, such as a missing file or a lost rank, are not those of one row. */
static tally_status leave_out(bench_runner *r, tally_status status)
{
    const char *outcome = bench_candidate_outcome(status);
    bench_row *row = r->row;
    char reason[TALLY_SENTENCE_MOST];

    if (!outcome || r->comm->ragged || !(tally_error_agreed() || r->comm->size == 1) ||
        !(row->is_optional || count_others(r, NULL)))
        return name_failure(r, status);
    snprintf(reason, sizeof reason, "%s", tally_error_sentence());
    tally_printable_make(reason);
    tally_error_clear();
    row->failure = json_pack("{s:s s:I s:s}", "outcome", outcome, "round",
                             (json_int_t)r->round + 1, "reason", reason);
    return json_object_update(row->failure, row->record)
               ? TALLY_FAIL(MEMORY, "no memory for the failure of %s", row->name)
               : TALLY_OK;
}

json_t *bench_runner_failures(const bench_runner *r)
{
    json_t *failures = json_array();

    for (const bench_row *row = r->rows; row < r->rows + r->count; row++)
        if (row->failure && !row->is_baseline)
            json_array_append(failures, row->failure);
    return failures;
}

void bench_runner_warn(const bench_runner *r, tally_status status)
{
    for (size_t i = 0; i < r->count && r->comm->rank == 0; i++) {
        const bench_row *row = &r->rows[i];
        const char *reason = html_text(row->failure, "reason");

        if (row->failure && !(status && strstr(tally_error_sentence(), reason)))
            fprintf(stderr, "tally: warning: the row %s%s is left out (%s): %s\n",
                    row->name, hint_of(row), html_text(row->failure, "outcome"),
                    reason);
    }
}

/* ---- runs ---- */

static tally_status train(tally_comm *c, tally_run *run, void *context)
{
    bench_runner *r = context;
    bench_row *row = r->row;

    if (row->candidate) TALLY_TRY(bench_row_prepare(row, r->fairness, &r->recipe, c));
    print_run(r, "");
    run->observer.context = row;
    if (shows_progress(r) && isatty(STDERR_FILENO))
        run->observer.stepped = print_percent;
    if (r->folder || (r->warns && r->round == 0)) run->observer.warned = print_warning;
    const tally_status status = r->measure(r, c, run);

    if (shows_progress(r)) clear_progress();
    r->lacks_data = status && row->candidate &&
                    bench_candidate_lacks_shared_data(row->candidate, run, status);
    return status;
}

static tally_status take(bench_runner *r)
{
    json_auto_t *result = r->result = json_object();
    bool is_finished = false;

    r->lacks_data = false;
    if (r->folders) TALLY_TRY(bench_folders_begin(r, &is_finished));
    if (is_finished) {
        print_run(r, ", already finished");
    } else {
        const tally_status status =
            bench_subset_run(r->comm, r->row->hosts, r->call->failure, train, r);

        if (r->folders) TALLY_TRY(bench_folders_end(r, status));
        TALLY_TRY(status);
    }
    return json_array_append(r->row->runs, result)
               ? TALLY_FAIL(MEMORY, "no memory for the result")
               : TALLY_OK;
}

tally_status bench_runner_run(bench_runner *r)
{
    for (r->round = 0; r->round < r->fairness->rounds; r->round++)
        for (r->row = r->rows; r->row < r->rows + r->count; r->row++) {
            const tally_status status = r->row->failure ? TALLY_OK : take(r);

            if (status) TALLY_TRY(leave_out(r, status));
        }
    return TALLY_OK;
}
