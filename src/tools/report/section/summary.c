/* summary.c — one line for each run; the numbers of one run alone in large. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "plan/request/settings.h"
#include "run/method.h"
#include "tools/console/table.h"
#include "tools/console/words.h"
#include "tools/report/page.h"
#include "train/trainer.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The mix by which ranks combine their weights; NULL: none, or a program's. */
static const tally_mix_ops *mix_of(const report_run *r)
{
    const tally_about *mix =
        tally_spec_member(&tally_mix_family, report_run_option(r, "mix"));

    return mix && strcmp(mix->name, "none") != 0 ? (const void *)mix : NULL;
}

const char *report_method(report_page *p, const report_run *r)
{
    static const char *const shown[][2] = {
        {"exchange",  ""    },
        {"codec",     "fp32"},
        {"aggregate", "mean"},
        {"attack",    "none"}
    };
    const char *trainer = report_run_option(r, "trainer");
    int length = (int)strcspn(trainer, ":");

    if (!tally_trainer_spec_has(trainer, TALLY_EXCHANGES))
        return tally_trainer_spec_has(trainer, TALLY_HAS_CONSISTENCY)
                   ? report_format(p, "%.*s, %s", length, trainer,
                                   report_run_option(r, "consistency"))
                   : report_format(p, "%.*s", length, trainer);
    const tally_mix_ops *mix = mix_of(r);

    if (mix && !mix->rounds) return mix->about.name; /* there is no exchange */
    const char *text = mix ? report_format(p, "%s, ", mix->about.name) : "";
    for (size_t i = 0; i < 4; i++) {
        const char *value = report_run_option(r, shown[i][0]);

        length = (int)strcspn(value, ":");
        if (length == 0 || strncmp(value, shown[i][1], (size_t)length) == 0) continue;
        text = report_format(p, "%s%s%.*s", text, i ? ", " : "", length, value);
    }
    return text;
}

/* ---- one run alone ---- */

static void add_count(report_sheet *s, const char *name, double x, const char *unit)
{
    TALLY_SCOPED_STRBUF value = {0};

    report_add_number(&value, x);
    report_add(&value, "%s", unit);
    sheet_fact(s, name, value.at ? value.at : "");
}

/* A number with its unit; what is not finite is left out. */
static void add_fact(report_page *p, const char *name, double x, int digits,
                     const char *unit)
{
    if (fabs(x) < 999.5)
        sheet_fact(&p->sheet, name, report_format(p, "%.*g%s", digits, x, unit));
    else if (isfinite(x))
        add_count(&p->sheet, name, x, unit);
}

/* Returns the newest value of two metrics, or NAN. */
static double newest(const report_run *r, const char *name, const char *other)
{
    const report_column *a = report_run_column(r, name),
                        *b = report_run_column(r, other);
    const bool is_later = b && (!a || b->row[b->count - 1] > a->row[a->count - 1]);

    return report_run_last(r, is_later && !r->best_step ? other : name);
}

void report_write_facts(report_page *p)
{
    report_sheet *s = &p->sheet;
    const report_run *r = &p->runs[0];
    bool tested = report_run_column(r, "test/accuracy") != NULL;
    double step = report_run_per_step(r, "train/seconds");
    const double bytes = report_run_per_step(r, REPORT_ALL_BYTES);

    add_fact(p, tested ? "test accuracy" : "validation accuracy",
             100 * (tested
                        ? report_run_last(r, "test/accuracy")
                        : newest(r, "validate/accuracy", "validate/subset_accuracy")),
             4, " %");
    add_fact(p, "training loss", newest(r, "train/current_loss", "train/loss"), 3, "");
    add_fact(p, "validation loss", newest(r, "validate/loss", "validate/subset_loss"),
             3, "");
    add_count(s, "steps", (double)report_run_steps(r), "");
    add_count(s, "ranks", report_run_number(r, "ranks"), "");
    if (isfinite(step))
        sheet_fact(s, report_is_simulated(r) ? "mean step, simulated" : "mean step",
                   CLI_SECONDS(step));
    if (isfinite(bytes))
        sheet_fact(s, "gradient bytes per step, all ranks", CLI_SCALED(bytes, "B"));
}

/* ---- a row for each run ---- */

static void percent_or_none(report_sheet *s, const report_run *r, const char *name)
{
    sheet_percent_if(s, report_run_column(r, name), report_run_last(r, name));
}

/* A count "so far" per step, `scale` times. */
static void per_step(report_sheet *s, const report_run *r, const char *name,
                     double scale)
{
    double each = scale * report_run_per_step(r, name);

    sheet_number_if(s, !isnan(each), each);
}

static void write_run(report_page *p, const report_run *r, const char *label)
{
    report_sheet *s = &p->sheet;

    sheet_words(s, label);
    sheet_words(s, report_method(p, r));
    sheet_number(s, report_run_number(r, "ranks"));
    sheet_number(s, (double)report_run_steps(r));
    sheet_number_if(s, report_run_column(r, "train/loss"),
                    newest(r, "train/current_loss", "train/loss"));
    percent_or_none(s, r, "validate/accuracy");
    percent_or_none(s, r, "test/accuracy");
    sheet_words(s, report_is_simulated(r) ? "simulated" : "measured");
    report_write_last(s, r, "train/seconds");
    per_step(s, r, "train/seconds", 1000);
    report_write_last(s, r, REPORT_ALL_BYTES);
    per_step(s, r, REPORT_ALL_BYTES, 1);
}

static void write_table(report_page *p)
{
    static const char *const heads[] = {"run",
                                        "synchronization",
                                        "#ranks",
                                        "#steps",
                                        "#training loss",
                                        "#validation accuracy",
                                        "#test accuracy",
                                        "clock",
                                        "#seconds",
                                        "#mean ms/step",
                                        ("#" REPORT_TRAFFIC_COLUMN),
                                        "#bytes/step"};

    sheet_table_begin(&p->sheet, false, "Results", sizeof heads / sizeof *heads, heads);
    for (size_t k = 0; k < p->count; k++)
        write_run(p, &p->runs[k], p->name[k]);
    sheet_table_end(&p->sheet);
}

/* A manifest need not have every option. */
static char *option_or_default(tally_arena *arena, const report_run *r,
                               const char *name)
{
    const char *text = report_run_option(r, name);

    return tally_arena_adopt(
        arena, strdup(*text ? text : tally_settings_option(name)->initial));
}

static const char *describe_method(const report_run *r, char text[METHOD_TEXT_MAX])
{
    TALLY_SCOPED_ARENA arena = {0};
    const tally_config options = {
        .trainer = option_or_default(&arena, r, "trainer"),
        .consistency = option_or_default(&arena, r, "consistency"),
        .rule = option_or_default(&arena, r, "rule"),
        .mix = option_or_default(&arena, r, "mix"),
        .exchange = option_or_default(&arena, r, "exchange"),
        .codec = option_or_default(&arena, r, "codec"),
        .aggregate = option_or_default(&arena, r, "aggregate"),
        .pipeline = tally_max(strtoull(report_run_option(r, "pipeline"), NULL, 10), 1),
        .zero = strcmp(report_run_option(r, "zero"), "true") == 0,
    };

    if (arena.failed) return "";
    return method_describe(&options, report_run_ranks(r), 0, report_run_matrices(r),
                           text);
}

static void write_methods(report_page *p)
{
    static const char *const heads[] = {"run", "method"};
    char text[METHOD_TEXT_MAX];

    sheet_table_begin(&p->sheet, false, "Methods", 2, heads);
    for (size_t k = 0; k < p->count; k++) {
        const char *attack = report_attack(&p->runs[k]);

        sheet_words(&p->sheet, p->name[k]);
        sheet_words(&p->sheet,
                    report_format(p, "%s%s%s", describe_method(&p->runs[k], text),
                                  *attack ? "; attack " : "", attack));
    }
    sheet_table_end(&p->sheet);
}

/* ---- what must be known of the numbers ---- */

static const char *describe_network(report_page *p, const report_run *r)
{
    return report_format(
        p,
        "alpha = %s s plus beta = %s s per byte between hosts, and %s s plus %s s per byte within a host",
        report_run_key(r, "comm.alpha"), report_run_key(r, "comm.beta"),
        report_run_key(r, "comm.alpha_node"), report_run_key(r, "comm.beta_node"));
}

/* Once for each network. */
static void say_simulated(report_page *p, size_t k)
{
    const char *network = describe_network(p, &p->runs[k]);

    for (size_t i = 0; i < k; i++)
        if (strcmp(describe_network(p, &p->runs[i]), network) == 0) return;
    if (report_is_simulated(&p->runs[k]))
        sheet_say(
            &p->sheet,
            "Simulated times (%s%s) come from a virtual clock. A message takes %s.",
            p->name[k], p->count > 1 ? " and runs on the same network" : "", network);
}

/* The loss of the step that failed is the last that a run says. */
static bool has_diverged(const report_run *r)
{
    return report_run_column(r, "train/loss") &&
           !isfinite(report_run_last(r, "train/loss"));
}

static void say_unfinished(report_page *p, size_t k)
{
    const report_run *r = &p->runs[k];

    if (r->torn)
        sheet_say(&p->sheet,
                  "%s: the last line of its metrics is cut off and was ignored; the "
                  "run is in progress or was killed.",
                  p->name[k]);
    else if (!report_has_ended(r) && has_diverged(r))
        sheet_say(&p->sheet, "%s diverged: its loss was not finite in step %llu.",
                  p->name[k], (unsigned long long)report_run_steps(r));
    else if (!report_has_ended(r))
        sheet_say(&p->sheet,
                  "%s has not finished: it is still running, was stopped, or failed.",
                  p->name[k]);
    if (report_run_last(r, "exchange/bytes_sent") > r->counted_own_bytes)
        sheet_say(
            &p->sheet,
            "%s has not logged the bytes of all ranks for all steps, so they are estimated from those of rank 0.",
            p->name[k]);
    if (!report_has_ended(r) && r->saved_step)
        sheet_say(&p->sheet, "The newest checkpoint of %s is that of step %llu.",
                  p->name[k], (unsigned long long)r->saved_step);
}

tally_status report_write_summary(report_page *p)
{
    write_table(p);
    write_methods(p);
    for (size_t k = 0; k < p->count; k++)
        say_simulated(p, k);
    for (size_t k = 0; k < p->count; k++)
        say_unfinished(p, k);
    if (p->count > 1) report_write_differences(p);
    return TALLY_OK;
}
