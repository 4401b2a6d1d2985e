/* page.c — the plots of `tally bench train` without --output, made from its JSON. */

#include "base/scalar.h"
#include "tools/bench/fairness/tables.h"
#include "tools/bench/ranking.h"

#include <math.h>
#include <string.h>

/* The points have the bytes of rank 0, which are scaled to the mean of all ranks.  If it sent
 * nothing, the steps are. */
static double bytes_per_rank(const json_t *row, const json_t *points, size_t k)
{
    const json_t *last = json_array_get(points, json_array_size(points) - 1);
    const char *key = html_number(last, "bytes") > 0 ? "bytes" : "step";
    double total = html_number(row, "curve_bytes");

    if (isnan(total))
        total = html_number(row, "bytes_sent") * html_number(last, "step");
    return plot_amount(total / html_number(last, key) *
                       html_number(json_array_get(points, k), key));
}

static tally_status add_point(report_run *run, const json_t *point, const char *metric,
                              double bytes)
{
    const char *const names[] = {metric, "train/seconds", "exchange/bytes_sent"};
    const double values[] = {html_number(point, metric), html_number(point, "seconds"),
                             bytes};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        TALLY_TRY(report_run_add_value(run, "a learning curve",
                                       (uint64_t)html_number(point, "step"), names[i],
                                       values[i]));
    return TALLY_OK;
}

static tally_status draw_lines(html_page *p, const report_chart *chart)
{
    report_page *r = &p->report;
    const json_t *curves = json_object_get(p->result, "curves");

    for (size_t i = 0; i < r->count; i++) {
        const json_t *row = json_array_get(p->rows, i);

        r->name[i] = html_text(row, p->label.key);
        r->used_ranks[i] = html_text(row, "used_ranks");
        r->samples[i] = html_text(row, "step_samples");
        r->legend[i] = report_with_used_ranks(r, i, r->name[i]);
        r->style[i] = (plot_style){html_color(p, row)};
        report_choose_marker(r->style, i);
        const json_t *points = json_object_get(curves, r->name[i]);

        for (size_t k = 0; k < json_array_size(points); k++)
            TALLY_TRY(add_point(&r->runs[i], json_array_get(points, k),
                                chart->metrics[0], bytes_per_rank(row, points, k)));
    }
    TALLY_TRY(report_draw_lines(r, chart, REPORT_TIME));
    TALLY_TRY(report_draw_lines(r, chart, REPORT_BYTES));
    return report_draw_lines(r, chart, REPORT_STEPS);
}

/* Each row becomes a run for the report's charts. */
static tally_status draw_rows(html_page *p, const report_chart *chart)
{
    report_page *r = &p->report;
    json_auto_t *options = json_pack("{s:s}", "comm", html_text(p->result, "comm"));

    r->count = tally_min(json_array_size(json_object_get(p->result, "rows")),
                         REPORT_RUNS_MOST);
    r->runs = tally_arena_allocate(&r->memory, r->count, sizeof *r->runs);
    TALLY_TRY(tally_arena_check(&r->memory, "the learning curves"));
    for (size_t i = 0; i < r->count; i++)
        r->runs[i].options = options;
    const tally_status status = draw_lines(p, chart);

    while (r->count > 0)
        report_run_close(&r->runs[--r->count]);
    return status;
}

static const cli_column phases[] = {
    {"compute_ms", "compute"},
    {"encode_ms",  "encode" },
    {"wait_ms",    "wait"   },
    {"wire_ms",    "wire"   },
    {"decode_ms",  "decode" },
    {"apply_ms",   "apply"  },
    {NULL,         NULL     }
};

static tally_status draw_curves(html_page *p)
{
    const bool by_loss = isfinite(html_number(p->result, "target_loss"));
    const char *metric = by_loss ? "loss" : "accuracy";
    report_chart chart = {by_loss ? "Loss" : "Accuracy", .share = !by_loss};

    chart.metrics[0] = metric;
    chart.y_label =
        report_format(&p->report, "%s %s", html_text(p->result, "target_rows"), metric);
    chart.target = html_number(p->result, by_loss ? "target_loss" : "target");
    chart.time_note = html_time_note(p);
    return draw_rows(p, &chart);
}

tally_status bench_ranking_draw(html_page *p)
{
    const bool target = *html_text(p->result, "target_rows") != '\0';
    const cli_column median[2] = {
        {target ? "target_s" : "step_ms", "Median"}
    };
    cli_column purposes[BENCH_PURPOSES + 1] = {0};
    const report_values samples = bench_values_of_rows(p->rows, "step_samples");
    const char *step_time =
                   report_note_of_steps(&p->report, html_time_note(p), &samples),
               *step_bytes =
                   report_note_of_steps(&p->report, html_clock_note(p), &samples);
    const html_chart by_time = {"time",
                                target ? "Seconds to the target"
                                       : "Milliseconds per step",
                                target ? "seconds" : "milliseconds",
                                NULL,
                                1,
                                median,
                                target ? html_time_note(p) : step_time};
    const html_chart by_bytes = {"bytes",
                                 target ? "Bytes per rank to the target"
                                        : "Bytes per rank and step",
                                 target ? "MB" : "kB",
                                 "purpose",
                                 target ? 1e-6 : 1e-3,
                                 purposes,
                                 target ? NULL : step_bytes};
    const html_chart by_phase = {
        "phases", "Phases of a step", "milliseconds", "phase", 1, phases, step_time};

    for (int k = 0; k < BENCH_PURPOSES; k++)
        purposes[k] = (cli_column){bench_purpose_key(k, target),
                                   comm_purpose_name((comm_purpose)k)};
    if (target) TALLY_TRY(draw_curves(p));
    TALLY_TRY(html_bars(p, &by_time));
    TALLY_TRY(html_bars(p, &by_bytes));
    TALLY_TRY(html_bars(p, &by_phase));
    return bench_draw_qualities(p);
}
