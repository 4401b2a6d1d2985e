/* curves.c — learning curves on a benchmark's page.  Each row becomes a run for the report's charts. */

#include "tools/bench/html/curves.h"

#include "base/scalar.h"

#include <string.h>

enum { LABEL_CHARACTERS = 14 };

static tally_status add_point(report_run *run, const json_t *point, const char *metric)
{
    const char *const keys[] = {metric, "seconds", "bytes"}, *const names[] = {
                                                                 metric,
                                                                 "train/seconds",
                                                                 "exchange/bytes_sent"};

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        json_auto_t *json =
            json_pack("{s:O s:s s:O}", "step", json_object_get(point, "step"), "name",
                      names[i], "value", json_object_get(point, keys[i]));
        TALLY_SCOPED char *line = json_dumps(json, JSON_COMPACT);

        if (!line) return TALLY_FAIL(MEMORY, "no memory for a learning curve");
        TALLY_TRY(report_run_add_line(run, "a learning curve", line, strlen(line)));
    }
    return TALLY_OK;
}

/* A long name is cut to its last option or that option's value; the legend has all of it. */
static const char *short_label(report_page *r, const char *name)
{
    for (const char *at = name; at; at = strpbrk(at, ":,=")) {
        at += at > name;
        if (strlen(at) <= LABEL_CHARACTERS) return at;
    }
    return report_shorten(r, name, LABEL_CHARACTERS);
}

static tally_status draw(html_page *p, const report_chart *chart)
{
    report_page *r = &p->report;
    const json_t *curves = json_object_get(p->result, "curves");
    const char *names[REPORT_RUNS_MOST];

    for (size_t i = 0; i < r->count; i++) {
        names[i] = html_text(json_array_get(p->rows, i), p->label.key);
        r->label[i] = short_label(r, names[i]);
        r->colour[i] = PLOT_RUN + i % PLOT_RUNS;
        const json_t *points = json_object_get(curves, names[i]);

        for (size_t k = 0; k < json_array_size(points); k++)
            TALLY_TRY(
                add_point(&r->runs[i], json_array_get(points, k), chart->metrics[0]));
    }
    sheet_legend(&r->sheet, r->count, r->colour, names);
    sheet_pictures_begin(&r->sheet);
    TALLY_TRY(report_draw_lines(r, chart));
    sheet_pictures_end(&r->sheet);
    return TALLY_OK;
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
