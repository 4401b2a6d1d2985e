/* result.c — the result of `tally bench scaling`: its JSON, and the tables made from it. */

#include "tools/bench/scaling/result.h"

#include "base/text.h"
#include "tools/bench/fairness/tables.h"
#include "tools/console/json.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

const cli_column scaling_parts[SCALING_PARTS + 1] = {
    [SCALING_IDEAL] = {"ideal_s",         "ideal",         8,  3},
    [SCALING_EXTRA_SAMPLES] = {"extra_samples_s", "extra samples", 13, 3},
    [SCALING_LINK] = {"link_s",          "link",          8,  3},
    [SCALING_FIXED] = {"fixed_s",         "fixed work",    10, 3},
    [SCALING_IMBALANCE] = {"imbalance_s",     "imbalance",     9,  3},
    [SCALING_EVALUATION] = {"evaluation_s",    "evaluation",    10, 3},
    [SCALING_START] = {"start_s",         "start",         8,  3},
    [SCALING_OTHER] = {"other_s",         "other",         8,  3},
};

tally_status scaling_row_fill(json_t *row, const json_t *runs, const json_t *baseline)
{
    const bench_times seconds = bench_spread(runs, "seconds");
    const double speedup = scaling_median(baseline, "seconds") / seconds.median,
                 ranks = scaling_median(runs, "ranks");
    json_auto_t *cells = json_pack(
        "{s:i s:f s:f s:f s:o s:o s:o s:o s:b s:I s:I s:o}", "ranks", (int)ranks,
        "seconds", seconds.median, "seconds_min", seconds.least, "seconds_max",
        seconds.most, "speedup", cli_json_number(speedup), "efficiency",
        cli_json_number(speedup * scaling_median(baseline, "ranks") / ranks),
        "accuracy", cli_json_number(bench_mean(runs, "accuracy")), "loss",
        cli_json_number(bench_mean(runs, "loss")), "same_quality",
        scaling_keeps_quality(runs, baseline), "steps",
        (json_int_t)llround(scaling_median(runs, "steps")), "samples",
        (json_int_t)llround(scaling_median(runs, "samples")), "busiest_share",
        cli_json_number(scaling_median(runs, "busiest_share")));
    double parts[SCALING_PARTS];
    int failed = json_object_update(row, cells);

    scaling_divide(runs, baseline, parts);
    for (int p = 0; p < SCALING_PARTS; p++) /* clocks round */
        failed |=
            json_object_set_new(row, scaling_parts[p].key,
                                cli_json_number(fabs(parts[p]) < 1e-12 ? 0 : parts[p]));
    return failed ? TALLY_FAIL(MEMORY, "no memory for the table as JSON") : TALLY_OK;
}

const json_t *scaling_fastest_row(const json_t *rows, bool needs_quality)
{
    const json_t *best = json_array_get(rows, 0);

    for (size_t i = 1; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);

        if ((!needs_quality || json_is_true(json_object_get(row, "same_quality"))) &&
            html_number(row, "seconds") < html_number(best, "seconds"))
            best = row;
    }
    return best;
}

/* ---- sentences ---- */

static void write_method(html_page *p)
{
    const json_t *result = p->result;
    const json_t *link = json_object_get(result, "link");
    const double rounds = html_number(result, "rounds"),
                 beta = html_number(link, "beta");

    if (json_is_object(link))
        html_say(p, "Simulated with clock=%s, on links of %s with a latency of %g ms.",
                 html_text(result, "clock"),
                 beta > 0 ? CLI_SCALED(8 / beta, "bit/s") : "unlimited rate",
                 1e3 * html_number(link, "alpha"));
    else if (json_is_true(json_object_get(result, "simulated")))
        html_say(p, "Simulated.");
    else
        html_say(p, "Measured on %s; starting the processes is not counted.",
                 html_number(result, "nodes") > 1 ? "real hosts"
                                                  : "the ranks of one host");
    if (rounds > 1)
        html_say(
            p,
            "Median time and mean quality of %.0f seeds; quality is that of the %s set.",
            rounds, html_text(result, "quality_split"));
    else
        html_say(p, "One seed; quality is that of the %s set.",
                 html_text(result, "quality_split"));
}

static void write_conclusion(html_page *p)
{
    const json_t *best = scaling_fastest_row(p->rows, true),
                 *fastest = scaling_fastest_row(p->rows, false);
    const char *unit = html_text(p->result, "unit"),
               *idle = html_number(json_object_get(best, "auto"), "idle_ranks") > 0
                           ? " Some of them stay idle."
                           : "";

    if (json_array_size(p->rows) == 1)
        html_say(p, "Only one %s has a result.", unit);
    else if (best == json_array_get(p->rows, 0))
        html_say(p, "More %ss do not deliver the same quality sooner than one.%s", unit,
                 idle);
    else
        html_say(p, "%s deliver the same quality %.2f times as fast as one.%s",
                 html_text(best, "label"), html_number(best, "speedup"), idle);
    if (fastest != best)
        html_say(p, "%s are %.2f times as fast, with a worse model.",
                 html_text(fastest, "label"), html_number(fastest, "speedup"));
    if (json_is_false(json_object_get(p->result, "plain_baseline")))
        html_say(
            p,
            "One %s used a distributed method too, so these are no speedups over plain training; see --baseline.",
            unit);
}

/* ---- tables ---- */

/* The terminal has no room for these. */
static void write_details(html_page *p)
{
    static const cli_column columns[] = {
        {"ranks",         "ranks"},
        {"threads",               "threads/rank"},
        {"efficiency","efficiency"},
        {"seconds_min",    "min seconds"},
        {"seconds_max",               "max seconds"},
        {NULL}
    };

    html_say(
        p,
        "Ideal is the work of the first row, divided evenly. Extra samples come from more epochs. Link is the "
        "wait for transfers and the CPU time of the transport, and imbalance the wait for slower ranks. Fixed work, such as updates and compression, "
        "does not shrink with a rank's batch; it is negative where a sample became cheaper. With a server or ADMM, all waiting is link. "
        "Start is the setup without starting the processes, and other the checks between steps.");
    html_section(p, "runs", "Runs");
    html_table(p, p->rows, "the size and spread of the runs", columns);
    html_say(
        p,
        "A model has the same quality if it is at most %g points less accurate than that of the first row; "
        "without an accuracy, if its loss is at most %g %% higher.",
        100 * SCALING_ACCURACY_TOLERANCE, 100 * SCALING_LOSS_TOLERANCE);
}

void scaling_write_tables(html_page *p)
{
    const json_t *rows = p->rows;
    static const cli_column summary[] = {
        {"seconds",       "seconds",      8,  3},
        {"speedup",       "speedup",      7,  2},
        {"accuracy",      "accuracy",     8,  4},
        {"loss",          "loss",         8,  4},
        {"same_quality",  "same quality", 12, 0},
        {"batch",         "batch/rank",   10, 0},
        {"epochs",        "epochs",       6,  1},
        {"steps",         "steps",        8,  0},
        {"busiest_share", "busiest",      7,  2},
        {NULL,            NULL,           0,  0},
    };

    if (p->is_html) write_conclusion(p);
    write_method(p);
    html_table(p, rows, "the whole run", summary);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *flags = html_text(json_object_get(row, "auto"), "flags");

        if (!*flags) continue;
        if (html_number(json_object_get(row, "auto"), "idle_ranks") > 0)
            html_say(p, "On %s, auto chose %s, and used only %.0f of the ranks",
                     html_text(row, "label"), flags, html_number(row, "ranks"));
        else
            html_say(p, "On %s, auto chose %s", html_text(row, "label"), flags);
    }
    html_section(p, "time", "Where the time went");
    html_table(p, rows, "where the seconds went", scaling_parts);
    if (p->is_html) write_details(p);
    bench_write_records(p);
    if (p->is_html) return;
    putchar('\n');
    write_conclusion(p);
}

void scaling_print_csv(const json_t *rows)
{
    char keys[1024] =
        "hosts ranks seconds seconds_min seconds_max speedup efficiency accuracy loss "
        "same_quality batch epochs steps samples busiest_share ";
    size_t used = strlen(keys);

    for (const cli_column *part = scaling_parts; part->key; part++)
        tally_text_append(keys, sizeof keys, &used, "%s ", part->key);
    tally_text_append(keys, sizeof keys, &used, BENCH_RECORD_KEYS);
    bench_print_csv(rows, keys);
}
