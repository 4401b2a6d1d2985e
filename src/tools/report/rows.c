/* rows.c — metrics row by row: the table behind a picture of lines. */

#include "tools/report/page.h"

enum { ROWS_MOST = 500, HEADS_MOST = 3 + CHART_METRICS_MOST };

/* What a table of one run shows. */
typedef struct rows {
    const report_run *run;
    const report_column *seconds, *bytes, *metrics[CHART_METRICS_MOST];
    size_t count; /* metrics */
} rows;

static rows choose(const report_run *r, const report_chart *chart)
{
    rows t = {.run = r,
              .seconds = report_run_column(r, "train/seconds"),
              .bytes = report_run_column(r, REPORT_ALL_BYTES)};

    for (size_t m = 0; m < CHART_METRICS_MOST && chart->metrics[m]; m++) {
        const report_column *c = report_run_curve(r, chart->metrics[m]);

        if (c) t.metrics[t.count++] = c;
    }
    return t;
}

static bool has_metric(const rows *t, size_t row)
{
    double value;

    for (size_t m = 0; m < t->count; m++)
        if (report_column_at(t->metrics[m], row, &value)) return true;
    return false;
}

static void write_cell(report_sheet *s, const report_column *c, size_t row)
{
    double value = 0;
    bool known = report_column_at(c, row, &value);

    sheet_number_if(s, known, value);
}

void report_write_last(report_sheet *s, const report_run *r, const char *metric)
{
    sheet_number_if(s, report_run_column(r, metric), report_run_last(r, metric));
}

/* Long runs show every stride-th row, and the last one. */
static void write_body(report_sheet *s, const rows *t, size_t stride, size_t last)
{
    size_t seen = 0;

    for (size_t row = 0; row < t->run->rows; row++) {
        if (!has_metric(t, row)) continue;
        if (seen++ % stride && row != last) continue;
        sheet_number(s, (double)t->run->steps[row]);
        write_cell(s, t->seconds, row);
        write_cell(s, t->bytes, row);
        for (size_t m = 0; m < t->count; m++)
            write_cell(s, t->metrics[m], row);
    }
}

static void write_table(report_page *p, size_t k, const report_chart *chart)
{
    rows t = choose(&p->runs[k], chart);
    const char *heads[HEADS_MOST] = {"#step", "#seconds", ("#" REPORT_TRAFFIC_COLUMN)};
    const char *caption = report_format(p, "%s of %s", chart->title, p->name[k]);
    size_t all = 0, last = 0;

    if (t.count == 0) return;
    for (size_t m = 0; m < t.count; m++)
        heads[3 + m] = report_format(p, "#%s", t.metrics[m]->name);
    for (size_t row = 0; row < t.run->rows; row++) {
        if (!has_metric(&t, row)) continue;
        all++;
        last = row;
    }
    size_t stride = (all + ROWS_MOST - 1) / ROWS_MOST;
    if (stride > 1)
        caption = report_format(p, "%s, every %zuth row of %zu", caption, stride, all);
    sheet_table_begin(&p->sheet, true, caption, 3 + t.count, heads);
    write_body(&p->sheet, &t, stride ? stride : 1, last);
    sheet_table_end(&p->sheet);
}

void report_write_rows(report_page *p, const report_chart *chart)
{
    for (size_t k = 0; k < p->count; k++)
        write_table(p, k, chart);
}
