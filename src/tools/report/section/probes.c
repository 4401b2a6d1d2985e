/* probes.c — the loss-landscape and Hessian diagnostics of the runs, side by side. */

#include "tools/report/page.h"
#include "tools/report/section/landscape.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char prefix[] = "probe/";

enum { LINES_MOST = 12 }; /* metrics that are plotted against steps */

bool report_is_of_probes(const char *metric)
{
    return strncmp(metric, prefix, sizeof prefix - 1) == 0;
}

/* The next metric that no run before has, from this run and column on. */
static const char *next_metric(const report_page *p, size_t *run, size_t *column)
{
    for (; *run < p->count; (*run)++, *column = 0)
        while (*column < p->runs[*run].column_count) {
            const char *name = p->runs[*run].columns[(*column)++].name;
            bool seen = false;

            for (size_t i = 0; i < *run; i++)
                seen = seen || report_run_column(&p->runs[i], name);
            if (!seen && report_is_of_probes(name)) return name;
        }
    return NULL;
}

bool report_has_probes(const report_page *p)
{
    size_t run = 0, column = 0;

    return next_metric(p, &run, &column) != NULL;
}

/* A column for each run. */
static void write_metrics(report_page *p)
{
    const char *heads[REPORT_RUNS_MOST + 1] = {"metric"};
    char labels[REPORT_RUNS_MOST][98];
    size_t run = 0, column = 0;
    const char *name;

    for (size_t k = 0; k < p->count; k++) {
        snprintf(labels[k], sizeof labels[k], "#%s", p->label[k]);
        heads[k + 1] = labels[k];
    }
    sheet_table_begin(&p->sheet, false, "Last value of each probe metric", p->count + 1,
                      heads);
    while ((name = next_metric(p, &run, &column))) {
        sheet_words(&p->sheet, name + sizeof prefix - 1);
        for (size_t k = 0; k < p->count; k++)
            if (report_run_column(&p->runs[k], name))
                sheet_number(&p->sheet, report_run_last(&p->runs[k], name));
            else
                sheet_no_cell(&p->sheet);
    }
    sheet_table_end(&p->sheet);
}

/* Whether it was measured more than once, in some run. */
static bool has_history(const report_page *p, const char *name)
{
    for (size_t k = 0; k < p->count; k++) {
        const report_column *c = report_run_column(&p->runs[k], name);

        if (c && c->count > 1) return true;
    }
    return false;
}

static tally_status draw_lines(report_page *p)
{
    size_t run = 0, column = 0, drawn = 0;
    const char *name;

    while (drawn < LINES_MOST && (name = next_metric(p, &run, &column))) {
        report_chart chart = {.title = name + sizeof prefix - 1,
                              .metrics = {name},
                              .by_step_alone = true};

        if (!has_history(p, name)) continue;
        TALLY_TRY(report_draw_lines(p, &chart));
        drawn++;
    }
    return TALLY_OK;
}

/* Plots one probe for all runs; an unreadable table is skipped with a warning. */
static tally_status draw_landscape(report_page *p, const char *name)
{
    report_landscape *of = calloc(p->count, sizeof *of);
    tally_status status = TALLY_OK;
    bool any = false;

    if (!of) return TALLY_FAIL(MEMORY, "no memory for a plot of %s", name);
    for (size_t k = 0; k < p->count && !status; k++) {
        status = report_landscape_read(&of[k], p->runs[k].path, name);
        if (!status || status == TALLY_MEMORY) continue;
        fprintf(stderr, "tally: %s; the report leaves it out\n",
                tally_error_sentence());
        tally_error_clear();
        status = TALLY_OK;
    }
    for (size_t k = 0; k < p->count && !status; k++)
        any = any || of[k].rows > 0;
    if (any) {
        sheet_pictures_begin(&p->sheet);
        status = report_landscape_draw(p, name, of);
        sheet_pictures_end(&p->sheet);
    }
    for (size_t k = 0; k < p->count; k++)
        report_landscape_close(&of[k]);
    free(of);
    return status;
}

/* The metrics of a probe are adjacent and begin with its name. */
static tally_status draw_landscapes(report_page *p)
{
    size_t run = 0, column = 0;
    char name[64] = "", last[64] = "";
    const char *metric;

    while ((metric = next_metric(p, &run, &column))) {
        metric += sizeof prefix - 1;
        snprintf(name, sizeof name, "%.*s", (int)strcspn(metric, "/"), metric);
        if (strcmp(name, last) != 0) TALLY_TRY(draw_landscape(p, name));
        snprintf(last, sizeof last, "%s", name);
    }
    return TALLY_OK;
}

tally_status report_write_probes(report_page *p)
{
    size_t run = 0, column = 0;
    const char *name;

    sheet_section(&p->sheet, "probes", "Loss landscape");
    write_metrics(p);
    if (p->draws) {
        TALLY_TRY(draw_landscapes(p));
        sheet_pictures_begin(&p->sheet);
        TALLY_TRY(draw_lines(p));
        sheet_pictures_end(&p->sheet);
    }
    sheet_tables_begin(&p->sheet);
    while ((name = next_metric(p, &run, &column))) {
        report_chart chart = {.title = name, .metrics = {name}};

        if (has_history(p, name)) report_write_rows(p, &chart);
    }
    sheet_tables_end(&p->sheet);
    return TALLY_OK;
}
