/* result.c — the result of `tally bench scaling`: its JSON, and the tables made from it. */

#include "tools/bench/scaling/result.h"

#include "base/text.h"
#include "tools/bench/fairness/tables.h"
#include "tools/console/json.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

const html_field scaling_parts[SCALING_PARTS + 1] = {
    [SCALING_IDEAL] = {"ideal_s",         "ideal"        },
    [SCALING_EXTRA_SAMPLES] = {"extra_samples_s", "extra samples"},
    [SCALING_LINK] = {"link_s",          "link"         },
    [SCALING_FIXED] = {"fixed_s",         "fixed work"   },
    [SCALING_IMBALANCE] = {"imbalance_s",     "imbalance"    },
    [SCALING_EVALUATION] = {"evaluation_s",    "evaluation"   },
    [SCALING_START] = {"start_s",         "start"        },
    [SCALING_OTHER] = {"other_s",         "other"        },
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

static const json_t *fastest_row(const json_t *rows, bool needs_quality)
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

const json_t *scaling_best_row(const json_t *rows)
{
    return fastest_row(rows, true);
}

/* ---- sentences ---- */

const char *scaling_method(const json_t *result, char text[SCALING_TEXT_MAX])
{
    const json_t *link = json_object_get(result, "link");
    const double rounds = html_number(result, "rounds"),
                 beta = html_number(link, "beta");
    char rate[CLI_SCALED_MAX];
    size_t used = 0;

    if (json_is_object(link))
        tally_text_append(
            text, SCALING_TEXT_MAX, &used,
            "Simulated with clock=%s, on links of %s with a latency of %g ms.\n",
            html_text(result, "clock"),
            beta > 0 ? cli_scaled(8 / beta, "bit/s", rate) : "unlimited rate",
            1e3 * html_number(link, "alpha"));
    else if (json_is_true(json_object_get(result, "simulated")))
        tally_text_append(text, SCALING_TEXT_MAX, &used, "Simulated.\n");
    else
        tally_text_append(text, SCALING_TEXT_MAX, &used,
                          "Measured on %s; starting the processes is not counted.\n",
                          html_number(result, "nodes") > 1 ? "real hosts"
                                                           : "the ranks of one host");
    if (rounds > 1)
        tally_text_append(text, SCALING_TEXT_MAX, &used,
                          "Median time and mean quality of %.0f seeds", rounds);
    else
        tally_text_append(text, SCALING_TEXT_MAX, &used, "One seed");
    tally_text_append(text, SCALING_TEXT_MAX, &used, "; quality is that of the %s set.",
                      html_text(result, "quality_split"));
    return text;
}

const char *scaling_conclusion(const json_t *result, char text[SCALING_TEXT_MAX])
{
    const json_t *rows = json_object_get(result, "rows"),
                 *first = json_array_get(rows, 0);
    const json_t *best = scaling_best_row(rows), *fastest = fastest_row(rows, false);
    const char *unit = html_text(result, "unit");
    size_t used = 0;

    if (json_array_size(rows) == 1)
        tally_text_append(text, SCALING_TEXT_MAX, &used, "Only one %s has a result.",
                          unit);
    else if (best == first)
        tally_text_append(text, SCALING_TEXT_MAX, &used,
                          "More %ss do not deliver the same quality sooner than one.",
                          unit);
    else
        tally_text_append(text, SCALING_TEXT_MAX, &used,
                          "%s deliver the same quality %.2f times as fast as one.",
                          html_text(best, "label"), html_number(best, "speedup"));
    if (html_number(json_object_get(best, "auto"), "idle_ranks") > 0)
        tally_text_append(text, SCALING_TEXT_MAX, &used, " Some of them stay idle.");
    if (fastest != best)
        tally_text_append(text, SCALING_TEXT_MAX, &used,
                          "\n%s are %.2f times as fast, with a worse model.",
                          html_text(fastest, "label"), html_number(fastest, "speedup"));
    if (json_is_false(json_object_get(result, "plain_baseline")))
        tally_text_append(
            text, SCALING_TEXT_MAX, &used,
            "\nOne %s used a distributed method too, so these are no speedups over plain training; see --baseline.",
            unit);
    return text;
}

/* ---- tables ---- */

void scaling_print_text(const json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    const cli_column hosts = {
        "hosts", strcmp(html_text(result, "unit"), "host") == 0 ? "hosts" : "ranks", 5,
        0};
    const cli_column summary[] = {
        hosts,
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
    cli_column parts[SCALING_PARTS + 2] = {hosts};
    char text[SCALING_TEXT_MAX];

    for (int p = 0; p < SCALING_PARTS; p++) {
        const int width = (int)strlen(scaling_parts[p].title);

        parts[p + 1] = (cli_column){scaling_parts[p].key, scaling_parts[p].title,
                                    width > 8 ? width : 8, 3};
    }
    printf("%s\n\n", scaling_method(result, text));
    bench_print_rows(rows, CLI_TEXT, summary);
    puts("\nWhere the seconds went");
    bench_print_rows(rows, CLI_TEXT, parts);
    bench_print_records(rows, "label");
    putchar('\n');
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *flags = html_text(json_object_get(row, "auto"), "flags");

        if (!*flags) continue;
        printf("On %s, auto chose %s", html_text(row, "label"), flags);
        if (html_number(json_object_get(row, "auto"), "idle_ranks") > 0)
            printf(", and used only %.0f of the ranks", html_number(row, "ranks"));
        putchar('\n');
    }
    puts(scaling_conclusion(result, text));
}

void scaling_print_csv(const json_t *result)
{
    static const char *const keys[] = {
        "hosts",   "ranks",      "seconds",  "seconds_min", "seconds_max",
        "speedup", "efficiency", "accuracy", "loss",        "same_quality",
        "batch",   "epochs",     "steps",    "samples",     "busiest_share"};

    enum { KEYS = sizeof keys / sizeof *keys };

    cli_column columns[KEYS + SCALING_PARTS + BENCH_RECORD_COLUMNS + 1] = {0};

    for (int i = 0; i < KEYS + SCALING_PARTS; i++)
        columns[i].key = i < KEYS ? keys[i] : scaling_parts[i - KEYS].key;
    memcpy(columns + KEYS + SCALING_PARTS, bench_record_columns,
           sizeof bench_record_columns);
    bench_print_rows(json_object_get(result, "rows"), CLI_CSV, columns);
}
