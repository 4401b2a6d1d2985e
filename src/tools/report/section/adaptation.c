/* adaptation.c — how fast meta-learning runs adapt to a new task. */

#include "tools/report/page.h"

#include <math.h>
#include <string.h>

static const char metric[] = "adapted/loss";

static bool is_point(const report_entry *e)
{
    return strcmp(e->name, metric) == 0;
}

/* The ranges of the axes. */
typedef struct extent {
    uint64_t steps;
    double loss;
} extent;

/* A block of data for each run that has a curve. */
static extent add_curves(const report_page *page, report_text *script,
                         report_text *text)
{
    extent all = {1, 0};

    for (size_t k = 0; k < page->count; k++) {
        const report_run *r = &page->runs[k];

        if (!report_run_has_entries(r, metric)) continue;
        report_add(script, "$r%zu << EOD\n", k);
        report_add(text, "%s:", page->label[k]);
        for (size_t i = 0; i < r->entry_count; i++) {
            const report_entry *e = &r->entries[i];
            double loss = plot_amount(e->value);

            if (!is_point(e)) continue;
            if (e->index > all.steps) all.steps = e->index;
            all.loss = fmax(all.loss, loss);
            report_add(script, "%llu %.10g\n", (unsigned long long)e->index, loss);
            report_add(text, " %.4g after %llu,", loss, (unsigned long long)e->index);
        }
        report_add(script, "EOD\n");
        report_add(text, " end of series. ");
    }
    if (!(all.loss > 0)) all.loss = 1;
    return all;
}

static void add_lines(const report_page *page, extent all, report_text *script)
{
    const char *before = "plot ";

    report_add(script,
               "set lmargin at screen 0.19\n"
               "set rmargin at screen 0.96\n"
               "set tmargin at screen 0.95\n"
               "set bmargin at screen 0.2\n"
               "set xlabel 'adaptation steps' offset 0, 0.4 tc rgb '#010101'\n"
               "set ylabel 'loss' offset 1.5, 0 tc rgb '#010101'\n"
               "set xrange [0:%llu]\n"
               "set yrange [0:%.10g]\n"
               "set xtics %.10g\n"
               "set ytics %.10g\n",
               (unsigned long long)all.steps, 1.05 * all.loss,
               fmax(1, plot_tick((double)all.steps, 8)), plot_tick(all.loss, 5));
    for (size_t k = 0; k < page->count; k++) {
        if (!report_run_has_entries(&page->runs[k], metric)) continue;
        report_add(script,
                   "%s$r%zu with linespoints lw 2.2 pt 7 ps 0.5 lc rgb '%s' "
                   "title '@%zu@'",
                   before, k, plot_colour(page->colour[k]), k);
        before = ", ";
    }
    report_add(script, "\n");
}

static tally_status draw(report_page *page)
{
    const char *words[REPORT_RUNS_MOST];
    report_plot plot = {.title = "Test task loss against adaptation steps",
                        .height = 270,
                        .words = words};
    report_text text = {0};

    for (size_t k = 0; k < page->count; k++)
        words[k] = page->label[k];
    extent all = add_curves(page, &plot.script, &text);
    add_lines(page, all, &plot.script);
    tally_status status =
        report_draw(page, &plot, &text, "Loss against adaptation steps", "");
    report_text_close(&plot.script);
    report_text_close(&text);
    return status;
}

static void write(report_page *p)
{
    static const char *const heads[] = {"run", "#steps", "#loss"};

    sheet_tables_begin(&p->sheet);
    sheet_table_begin(&p->sheet, true, "Loss of test tasks", 3, heads);
    for (size_t k = 0; k < p->count; k++)
        for (size_t i = 0; i < p->runs[k].entry_count; i++) {
            const report_entry *e = &p->runs[k].entries[i];

            if (!is_point(e)) continue;
            sheet_words(&p->sheet, p->label[k]);
            sheet_number(&p->sheet, (double)e->index);
            sheet_number(&p->sheet, e->value);
        }
    sheet_table_end(&p->sheet);
    sheet_tables_end(&p->sheet);
}

tally_status report_write_adaptation(report_page *p)
{
    bool any = false;

    for (size_t k = 0; k < p->count; k++)
        any = any || report_run_has_entries(&p->runs[k], metric);
    if (!any) return TALLY_OK;
    sheet_part(&p->sheet, "Adaptation to new tasks");
    sheet_say(
        &p->sheet,
        "Loss on test tasks after each number of adaptation steps on a few samples.");
    if (p->draws) {
        report_write_legend(p, metric);
        sheet_pictures_begin(&p->sheet);
        TALLY_TRY(draw(p));
        sheet_pictures_end(&p->sheet);
    }
    write(p);
    return TALLY_OK;
}
