/* curves.c — learning curves on a benchmark's page.  Each row becomes a run for the report's charts. */

#include "tools/bench/html/curves.h"

#include "base/scalar.h"
#include "tools/report/annotations.h"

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

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        json_auto_t *json =
            json_pack("{s:O s:s s:f}", "step", json_object_get(point, "step"), "name",
                      names[i], "value", values[i]);
        TALLY_SCOPED char *line = json_dumps(json, JSON_COMPACT);

        if (!line) return TALLY_FAIL(MEMORY, "no memory for a learning curve");
        TALLY_TRY(report_run_add_line(run, "a learning curve", line, strlen(line)));
    }
    return TALLY_OK;
}

static tally_status draw(html_page *p, const report_chart *chart)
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

tally_status html_curves(html_page *p, const report_chart *chart)
{
    report_page *r = &p->report;
    json_auto_t *options = json_pack("{s:s}", "comm", html_text(p->result, "comm"));

    r->count = tally_min(json_array_size(json_object_get(p->result, "rows")),
                         REPORT_RUNS_MOST);
    r->runs = tally_arena_allocate(&r->memory, r->count, sizeof *r->runs);
    TALLY_TRY(tally_arena_check(&r->memory, "the learning curves"));
    for (size_t i = 0; i < r->count; i++)
        r->runs[i].options = options;
    const tally_status status = draw(p, chart);

    while (r->count > 0)
        report_run_close(&r->runs[--r->count]);
    return status;
}
