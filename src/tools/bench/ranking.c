/* ranking.c — the rows of `tally bench train`, the best first, as JSON and as tables.
 *
 * Figures are medians over the rounds; the parts of a step are of the rounds in the middle.
 * A run costs its seconds per sample, or those to the target.  `ratio` is its cost over that of the
 * first row in the same round, and `speedup` the baseline's over its own. */

#include "tools/bench/ranking.h"

#include "base/text.h"
#include "tools/bench/fairness/tables.h"
#include "tools/console/json.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

enum { MAX_CAPTION = 512 };

typedef enum statistic { MEDIAN, MIN, MAX, SUM, MEAN, MIDDLE } statistic;

typedef enum condition { ALWAYS, TARGET, ACCURACY, LOSS, OUTPUT } condition;

/* In the order of the CSV. */
static const struct figure {
    cli_column column;
    condition when;
    statistic how;
    const char *of; /* the key of a run's result; NULL: that of the column */
} figures[] = {
  /* clang-format off */
    {{"reached", "reached", 7, 0}, TARGET, SUM},
    {{"target_s", "target s", 9, 3}, TARGET},
    {{"target_least_s", "min", 9, 3}, TARGET, MIN, "target_s"},
    {{"target_most_s", "max", 9, 3}, TARGET, MAX, "target_s"},
    {{"target_steps", "steps", 7, 0}, TARGET},
    {{"target_bytes", "sent", 11, 0}, TARGET},
    {{"accuracy", "accuracy", 8, 4}, ACCURACY, MEDIAN, "best"},
    {{"loss", "loss", 8, 4}, LOSS, MEDIAN, "best"},
    {{"step_ms", "step ms", 8, 3}},
    {{"step_least_ms", "min", 8, 3}, ALWAYS, MIN, "step_ms"},
    {{"step_most_ms", "max", 8, 3}, ALWAYS, MAX, "step_ms"},
    {{"compute_ms", "compute", 7, 3}, ALWAYS, MIDDLE},
    {{"encode_ms", "encode", 7, 3}, ALWAYS, MIDDLE},
    {{"wait_ms", "wait", 7, 3}, ALWAYS, MIDDLE},
    {{"wire_ms", "wire", 7, 3}, ALWAYS, MIDDLE},
    {{"decode_ms", "decode", 7, 3}, ALWAYS, MIDDLE},
    {{"apply_ms", "apply", 7, 3}, ALWAYS, MIDDLE},
    {{"bytes_sent", "bytes/rank", 10, 0}},
    {{"samples_per_s", "samples/s", 9, 0}},
    {{"ratio", .digits = 2}},
    {{"ratio_least", .digits = 2}, ALWAYS, MIN, "ratio"},
    {{"ratio_most", .digits = 2}, ALWAYS, MAX, "ratio"},
    {{"bytes_gradients", "gradients", 11, 0}},
    {{"bytes_statistics", "statistics", 11, 0}},
    {{"bytes_control", "control", 11, 0}},
    {{"bytes_evaluation", "evaluation", 11, 0}},
    {{"bytes_checkpoints", "checkpoints", 11, 0}},
    {{"target_bytes_gradients", "gradients", 11, 0}, TARGET},
    {{"target_bytes_statistics", "statistics", 11, 0}, TARGET},
    {{"target_bytes_control", "control", 11, 0}, TARGET},
    {{"target_bytes_evaluation", "evaluation", 11, 0}, TARGET},
    {{"target_bytes_checkpoints", "checkpoints", 11, 0}, TARGET},
    {{"speedup", "speedup", 7, 2}},
    {{"busiest_share", "busiest", 7, 2}},
    {{"hosts", "hosts", 5, 0}, OUTPUT},
    {{"accuracy_mean", "accuracy", 8, 4}, OUTPUT, MEAN, "accuracy"},
    {{"accuracy_min", "min", 6, 4}, OUTPUT, MIN, "accuracy"},
    {{"accuracy_max", "max", 6, 4}, OUTPUT, MAX, "accuracy"},
    {{"loss_mean", "loss", 7, 4}, OUTPUT, MEAN, "loss"},
    {{"train_s", "seconds", 9, 3}, OUTPUT, MEAN},
    {{"train_bytes", "bytes/rank", 12, 0}, OUTPUT, MEAN},
    {{"step_bytes", "per step", 9, 0}, OUTPUT, MEAN, "bytes_sent"},
  /* clang-format on */
};

static const struct figure *const figures_end =
    figures + sizeof figures / sizeof *figures;

static bool applies(const struct figure *f, const bench_runner *r)
{
    const bench_target *t = r->fairness->target;

    if (f->when == ALWAYS) return true;
    if (f->when == OUTPUT) return r->call->output;
    return t && (f->when == TARGET || (f->when == LOSS) == (t->loss > 0));
}

/* ---- rows ---- */

static json_t *value_of(const struct figure *f, const json_t *runs)
{
    const char *key = f->of ? f->of : f->column.key;
    const bench_times spread = bench_spread(runs, key);
    double x = f->how == MIN   ? spread.least
               : f->how == MAX ? spread.most
                               : spread.median;

    if (f->how == MEAN) x = bench_mean(runs, key);
    if (f->how == SUM) x = rint(bench_mean(runs, key) * (double)json_array_size(runs));
    if (f->how == MIDDLE) x = bench_middle(runs, "step_ms", key);
    return f->column.digits == 0 && x == trunc(x) && fabs(x) < 0x1p53
               ? json_integer((json_int_t)x)
               : cli_json_number(x);
}

/* Of those that have not reached the target, the one that came nearer is first.  Throughput does not
 * rank whole runs, which stay in the given order. */
static bool is_before(const bench_runner *r, const json_t *runs, const json_t *other)
{
    const bench_target *t = r->fairness->target;
    const char *key = t ? "target_s" : "samples_per_s";
    const double mine = bench_spread(runs, key).median,
                 theirs = bench_spread(other, key).median;
    const double lead =
        bench_spread(runs, "best").median - bench_spread(other, "best").median;

    if (!t) return !r->call->output && mine > theirs;
    if (isfinite(mine) || isfinite(theirs)) return mine < theirs;
    return t->loss > 0 ? lead < 0 : lead > 0;
}

static double cost_of(const bench_runner *r, const bench_row *row, size_t round)
{
    const json_t *run = row ? json_array_get(row->runs, round) : NULL;

    return r->fairness->target ? bench_get(run, "target_s")
                               : 1 / bench_get(run, "samples_per_s");
}

/* A round in which neither row has reached the target has no ratio. */
static tally_status fill(const bench_runner *r, const bench_row *row,
                         const bench_row *first, const bench_row *baseline)
{
    for (size_t i = 0; i < json_array_size(row->runs); i++) {
        json_t *run = json_array_get(row->runs, i);

        bench_set(run, "ratio", cost_of(r, row, i) / cost_of(r, first, i));
        bench_set(run, "speedup", cost_of(r, baseline, i) / cost_of(r, row, i));
    }
    for (const struct figure *f = figures; f < figures_end; f++)
        if (applies(f, r) &&
            json_object_set_new(row->record, f->column.key, value_of(f, row->runs)))
            return TALLY_FAIL(MEMORY, "no memory for the table as JSON");
    return bench_row_summarize(row);
}

static_assert((int)BENCH_STRATEGIES_MOST <= REPORT_RUNS_MOST,
              "only --output has more rows than strategies");

tally_status bench_rank(const bench_runner *r, json_t *result)
{
    const bench_row *order[REPORT_RUNS_MOST], *baseline = NULL;
    json_auto_t *rows = json_array();
    size_t count = 0;

    for (const bench_row *row = r->rows; row < r->rows + r->count; row++) {
        if (row->is_baseline && !row->failure) baseline = row;
        if (row->is_baseline || row->failure) continue;
        size_t at = count++;

        for (; at > 0 && is_before(r, row->runs, order[at - 1]->runs); at--)
            order[at] = order[at - 1];
        order[at] = row;
    }
    for (size_t k = 0; k < count; k++) {
        TALLY_TRY(fill(r, order[k], order[0], baseline));
        json_array_append(rows, order[k]->record);
    }
    if (baseline && count) TALLY_TRY(fill(r, baseline, order[0], baseline));
    return json_object_set(result, "rows", rows) ||
                   json_object_set(result, "one_host",
                                   baseline ? baseline->record : json_null())
               ? TALLY_FAIL(MEMORY, "no memory for the table as JSON")
               : TALLY_OK;
}

/* ---- tables ---- */

/* keys: separated by spaces. */
static void write_table(html_page *p, const json_t *rows, const char *caption,
                        const char *keys)
{
    cli_column columns[HTML_MAX_FIELDS + 1] = {0}, *next = columns;

    for (size_t n; (n = strcspn(keys, " ")); keys += n + (keys[n] == ' '))
        for (const struct figure *f = figures; f < figures_end; f++)
            if (applies(f, p->context) && strncmp(f->column.key, keys, n) == 0 &&
                !f->column.key[n])
                *next++ = f->column;
    html_table(p, rows, caption, columns);
}

void bench_ranking_print_csv(const bench_runner *r, const json_t *rows)
{
    char keys[1024] = "strategy ";
    size_t used = strlen(keys);

    for (const struct figure *f = figures; f < figures_end; f++)
        if (applies(f, r))
            tally_text_append(keys, sizeof keys, &used, "%s ", f->column.key);
    tally_text_append(keys, sizeof keys, &used, BENCH_RECORD_KEYS);
    bench_print_csv(rows, keys);
}

/* Rows without a time to the target have no speedup and no bytes either. */
static void write_details(html_page *p)
{
    const bench_runner *r = p->context;
    const json_t *rows = p->rows;
    const bench_row *last = &r->rows[r->count - 1];
    const bool has_target = r->fairness->target,
               has_baseline = last->is_baseline && !last->failure;
    json_auto_t *timed = json_array();
    char caption[MAX_CAPTION];

    for (size_t i = 0; i + has_baseline < json_array_size(rows); i++)
        if (!has_target || isfinite(html_number(json_array_get(rows, i), "target_s")))
            json_array_append(timed, json_array_get(rows, i));
    if (json_array_size(timed) == 0) return;
    html_section(p, "costs", "Speedup and bytes");
    snprintf(caption, sizeof caption,
             "%s relative to %s, and the busiest worker's share of the samples",
             has_target ? "speed to the target" : "throughput",
             has_baseline ? last->name : "one host (not measured)");
    write_table(p, timed, caption, "speedup busiest_share");
    if (has_target)
        write_table(
            p, timed, "bytes per rank to the target, by purpose",
            "target_bytes_gradients target_bytes_statistics target_bytes_control target_bytes_evaluation target_bytes_checkpoints");
    else
        write_table(
            p, timed, "bytes per rank and step, by purpose",
            "bytes_gradients bytes_statistics bytes_control bytes_evaluation bytes_checkpoints");
}

void bench_ranking_write(html_page *p)
{
    const bench_runner *r = p->context;
    const bench_target *t = r->fairness->target;
    char caption[MAX_CAPTION];

    if (t) {
        snprintf(
            caption, sizeof caption,
            "ranked by time to %s %s %g; sent: bytes per rank until then",
            strcmp(html_text(p->result, "target_rows"), "test") == 0 ? "test"
                                                                     : "validation",
            t->loss > 0 ? "loss" : "accuracy", t->loss > 0 ? t->loss : t->accuracy);
        write_table(
            p, p->rows, caption,
            "hosts reached target_s target_least_s target_most_s target_steps target_bytes accuracy loss");
    }
    if (r->call->output) {
        snprintf(caption, sizeof caption,
                 "final %s quality, training time and bytes, as means over the seeds",
                 html_text(json_array_get(p->rows, 0), "quality_split"));
        write_table(
            p, p->rows, caption,
            "hosts accuracy_mean accuracy_min accuracy_max loss_mean train_s train_bytes step_bytes");
        return;
    }
    if (p->is_html)
        write_table(
            p, p->rows,
            t ? "phases of a step in ms"
              : "ranked by throughput; phases of a step in ms",
            "samples_per_s step_ms step_least_ms step_most_ms compute_ms encode_ms wait_ms wire_ms decode_ms apply_ms bytes_sent");
    else if (!t)
        write_table(
            p, p->rows,
            "ranked by throughput; phases of a step in ms; --csv adds min and max",
            "samples_per_s step_ms compute_ms encode_ms wait_ms wire_ms decode_ms apply_ms bytes_sent");
    write_details(p);
    bench_write_records(p);
}
