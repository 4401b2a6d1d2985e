/* indexed.c — metrics that are indexed by a count, as a plot and a table of all runs.
 *
 *     adapted/loss/K        the loss of meta-learning after K steps on a new task
 *     server/staleness/K    the pushes of a server's workers that were K updates stale */

#include "tools/report/page.h"

#include <math.h>
#include <string.h>

typedef struct indexed {
    const char *metric, *heading, *explanation;
    plot_caption caption;
    plot_axis x, y;
    plot_stroke stroke;
    const char *table, *heads[3];
} indexed;

static tally_status draw(report_page *p, const indexed *of)
{
    plot_series series[REPORT_RUNS_MOST];
    plot_chart c = {of->caption, "run", of->x, of->y, .series = series};

    for (size_t k = 0; k < p->count; k++) {
        const report_run *r = &p->runs[k];
        plot_series *s = &series[c.count];

        if (!report_run_has_entries(r, of->metric)) continue;
        double *x = tally_arena_allocate(&p->memory, r->entry_count, sizeof *x),
               *y = tally_arena_allocate(&p->memory, r->entry_count, sizeof *y);

        TALLY_TRY(tally_arena_check(&p->memory, "%s", of->metric));
        *s = (plot_series){p->name[k], p->legend[k], .style = p->style[k], .x = x,
                           .y = y};
        s->style.stroke = of->stroke;
        for (const report_entry *e = r->entries; e < r->entries + r->entry_count; e++) {
            if (strcmp(e->name, of->metric) != 0) continue;
            x[s->count] = (double)e->index;
            y[s->count++] = e->value;
            if (of->stroke == PLOT_BOXES)
                c.x.max = fmax(c.x.max, (double)e->index + 0.6);
        }
        c.count++;
    }
    return report_draw_chart(p, &c);
}

static tally_status write_part(report_page *p, const indexed *of)
{
    report_sheet *s = &p->sheet;

    if (!report_has_entries(p, of->metric)) return TALLY_OK;
    sheet_part(s, of->heading);
    sheet_say(s, "%s", of->explanation);
    TALLY_TRY(draw(p, of));
    sheet_table_begin(s, true, of->table, 3, of->heads);
    for (size_t k = 0; k < p->count; k++)
        for (size_t i = 0; i < p->runs[k].entry_count; i++) {
            const report_entry *e = &p->runs[k].entries[i];

            if (strcmp(e->name, of->metric) != 0) continue;
            sheet_words(s, p->name[k]);
            sheet_number(s, (double)e->index);
            sheet_number(s, e->value);
        }
    sheet_table_end(s);
    return TALLY_OK;
}

tally_status report_write_adaptation(report_page *p)
{
    static const indexed adaptation = {
        .metric = "adapted/loss",
        .heading = "Adaptation to new tasks",
        .explanation =
            "Loss on test tasks after each number of adaptation steps on a few samples.",
        .caption = {"adaptation", "Test task loss against adaptation steps"},
        .x = { "adaptation steps",     "steps",                                PLOT_COUNT},
        .y = { "loss",      "loss",                     .includes_zero = true},
        .stroke = PLOT_LINE_POINTS,
        .table = "Loss of test tasks",
        .heads = { "run",    "#steps",                                   "#loss"},
    };

    return write_part(p, &adaptation);
}

tally_status report_write_staleness(report_page *p)
{
    static const indexed staleness = {
        .metric = "server/staleness",
        .heading = "Staleness",
        .explanation =
            "Staleness is the number of updates between a worker reading the "
            "weights and the server applying its gradient.",
        .caption = {"staleness",  "Pushes by staleness"},
        .x = {            "staleness, in updates", "staleness",            PLOT_COUNT, .min = -0.6},
        .y = { "pushes",     "pushes",              PLOT_COUNT, .includes_zero = true},
        .stroke = PLOT_BOXES,
        .table = "Pushes by staleness",
        .heads = { "run",            "#staleness",                             "#pushes"},
    };

    return write_part(p, &staleness);
}
