/* page.c — a whole report, from top to bottom. */

#include "tools/report/page.h"

#include "tally/tally.h"

#include "tools/report/series/series.h"

#include <string.h>

static const report_chart loss = {
    .title = "Loss",
    .metrics = {"train/loss", "validate/loss", "test/loss", "validate/subset_loss"},
    .strokes = {"training",   "validation",    "test",      "validation subset"   },
    .y_label = "loss",
};

static const report_chart accuracy = {
    .title = "Accuracy",
    .metrics = {"validate/accuracy", "test/epoch_accuracy", "test/accuracy",
                "validate/subset_accuracy"                                                      },
    .share = true,
    .strokes = {"validation",        "test, each epoch",    "final test",    "validation subset"},
    .y_label = "accuracy",
};

/* Of players that learn by acting. */
static const report_chart returns = {
    .title = "Return",
    .metrics = {"policy/return", "policy/return_2"},
    .strokes = {"player 1",      "player 2"       },
    .y_label = "return",
};

static const report_chart divergence = {
    .title = "KL divergence",
    .metrics = {"policy/kl"},
    .y_label = "KL divergence of a step",
};

/* ---- the metrics of all runs ---- */

static bool begins(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

static tally_status list_metrics(report_page *p)
{
    size_t most = 1;

    for (size_t k = 0; k < p->count; k++)
        most += p->runs[k].column_count;
    p->metrics = tally_arena_allocate(&p->memory, most, sizeof *p->metrics);
    TALLY_TRY(tally_arena_check(&p->memory, "the report"));
    for (const report_run *r = p->runs; r < p->runs + p->count; r++)
        for (size_t i = 0; i < r->column_count; i++)
            if (!report_has_metric(p, r->columns[i].name))
                p->metrics[p->metric_count++] = r->columns[i].name;
    return TALLY_OK;
}

/* ---- sections of metrics ---- */

static bool is_in(const report_chart *chart, const char *name)
{
    for (size_t m = 0; m < CHART_METRICS_MOST && chart->metrics[m]; m++)
        if (strcmp(chart->metrics[m], name) == 0) return true;
    return false;
}

/* Metrics that have a place of their own; the others are shown under their names. */
static bool has_a_place(const char *name)
{
    return is_in(&loss, name) || is_in(&accuracy, name) || is_in(&returns, name) ||
           is_in(&divergence, name) || report_is_count(name) ||
           strcmp(name, "train/current_loss") == 0 || begins(name, "initial/") ||
           begins(name, REPORT_PROBES) || begins(name, REPORT_QUANTIZATION);
}

static bool is_there(const report_page *p, const report_chart *chart)
{
    for (size_t i = 0; i < p->metric_count; i++)
        if (is_in(chart, p->metrics[i])) return true;
    return false;
}

/* The plots that compare runs.  The files of all later ones are details. */
static tally_status draw_comparisons(report_page *p)
{
    const report_chart *const charts[] = {&returns, &divergence, &loss, &accuracy};

    p->holds = true;
    for (size_t i = is_there(p, &returns) ? 0 : 2; i < 4; i++)
        for (report_over over = 0; over < REPORT_OVER; over++)
            TALLY_TRY(report_draw_lines(p, charts[i], over));
    TALLY_TRY(report_draw_final(p));
    p->holds = false;
    p->files.adds_details = true;
    return TALLY_OK;
}

static tally_status write_tables(report_page *p, const report_chart *chart)
{
    if (!is_there(p, chart)) sheet_say(&p->sheet, "No values have been logged yet.");
    report_write_rows(p, chart);
    return TALLY_OK;
}

/* What players earn, and how far their policies move in a step. */
static tally_status write_returns(report_page *p)
{
    if (!is_there(p, &returns)) return TALLY_OK;
    TALLY_TRY(write_tables(p, &returns));
    return write_tables(p, &divergence);
}

static tally_status write_loss(report_page *p)
{
    TALLY_TRY(write_tables(p, &loss));
    return report_write_adaptation(p);
}

static tally_status write_accuracy(report_page *p)
{
    return write_tables(p, &accuracy);
}

enum { OTHERS_DRAWN = 24 };

static tally_status draw_others(report_page *p)
{
    size_t count = 0;

    for (size_t i = 0; i < p->metric_count; i++) {
        const char *name = p->metrics[i];
        report_chart chart = {.title = name, .metrics = {name}};

        if (!has_a_place(name) && count++ < OTHERS_DRAWN)
            TALLY_TRY(report_draw_lines(p, &chart, REPORT_STEPS));
    }
    if (count > OTHERS_DRAWN)
        sheet_say(&p->sheet,
                  "The first %d metrics are plotted; the others appear only as tables.",
                  OTHERS_DRAWN);
    return TALLY_OK;
}

static tally_status write_others(report_page *p)
{
    if (report_draws(p)) TALLY_TRY(draw_others(p));
    for (size_t i = 0; i < p->metric_count; i++) {
        report_chart chart = {.title = p->metrics[i], .metrics = {p->metrics[i]}};

        if (!has_a_place(chart.title)) report_write_rows(p, &chart);
    }
    return TALLY_OK;
}

/* ---- the page ---- */

static const struct {
    const char *id, *title;
    tally_status (*write)(report_page *p);
} sections[] = {
    {"comparison",   "Overview",                 report_write_comparison  },
    {"curves",       "More plots",               report_write_held        },
    {"summary",      "Results by run",           report_write_summary     },
    {"returns",      "Returns",                  write_returns            },
    {"loss",         "Loss",                     write_loss               },
    {"accuracy",     "Accuracy",                 write_accuracy           },
    {"classes",      "Evaluation",               report_write_classes     },
    {"samples",      "Samples",                  report_write_samples     },
    {"scaling",      "Scaling",                  report_write_scaling     },
    {"probes",       "Loss landscape",           report_write_probes      },
    {"quantization", "Quantization",             report_write_quantization},
    {"time",         "Time breakdown",           report_write_time        },
    {"bytes",        "Bytes by tensor and link", report_write_tensors     },
    {"hosts",        "Changes of hosts",         report_write_hosts       },
    {"others",       "Other metrics",            write_others             },
    {"runs",         "Runs",                     report_write_runs        },
};

enum { TITLE_MOST = 5 }; /* runs whose names stand in it */

static void write_title(report_page *p)
{
    const char *runs =
        p->count > TITLE_MOST ? report_format(p, "%zu runs", p->count) : p->name[0];

    for (size_t i = 1; i < p->count && p->count <= TITLE_MOST; i++)
        runs = report_format(p, "%s, %s", runs, p->name[i]);
    sheet_begin(&p->sheet, report_format(p, "Tally report: %s", runs));
}

tally_status report_page_write(report_page *p)
{
    report_sheet *s = &p->sheet;

    TALLY_TRY(list_metrics(p));
    if (report_draws(p)) TALLY_TRY(draw_comparisons(p));
    write_title(p);
    if (p->left_out)
        sheet_say(s, "Left out, since %s cannot be read: %s.",
                  p->left_out == 1 ? "it" : "they", tally_strbuf_text(&p->reasons).at);
    for (size_t i = 0; i < sizeof sections / sizeof *sections; i++) {
        sheet_section(s, sections[i].id, sections[i].title, i > 0);
        TALLY_TRY(sections[i].write(p));
    }
    sheet_end(s, "Written by tally " TALLY_VERSION
                 ". Times are those of the training steps on rank 0, excluding "
                 "evaluation and checkpoints. " REPORT_TRAFFIC_NOTE);
    TALLY_TRY(tally_arena_check(&p->memory, "the report"));
    return tally_strbuf_status(&s->text);
}
