/* charts.c — adds plots to a page and to its files. */

#include "tools/report/charts.h"

bool report_draws(const report_page *p)
{
    return p->sheet.style == REPORT_HTML || p->files.path;
}

tally_status report_add_figure(report_page *p, const plot_figure *f)
{
    TALLY_SCOPED_STRBUF svg = {0};
    TALLY_SCOPED_STRBUF note = {0};

    TALLY_TRY(plot_figure_status(f));
    if (f->elements.n == 0) return TALLY_OK;
    plot_figure_embed(f, ++p->pictures, &svg);
    plot_figure_note(f, &note);
    TALLY_TRY(tally_strbuf_status(&svg));
    TALLY_TRY(tally_strbuf_status(&note));
    if (p->holds && p->held_count < REPORT_HELD_MOST)
        p->held[p->held_count++] = (report_picture){
            f->caption.name, report_format(p, "%s", (char *)svg.at), f->caption.title,
            report_format(p, "%s", tally_strbuf_text(&note).at)};
    else
        sheet_picture(&p->sheet, svg.at, f->caption.title, tally_strbuf_text(&note).at);
    return p->files.path ? plot_files_add(&p->files, f) : TALLY_OK;
}

tally_status report_draw_bars(report_page *p, const plot_bars *bars)
{
    SCOPED_FIGURE f = {.wants_csv = p->files.path != NULL};

    if (report_draws(p)) plot_draw_bars(&f, bars);
    return report_add_figure(p, &f);
}

tally_status report_draw_chart(report_page *p, const plot_chart *chart)
{
    SCOPED_FIGURE f = {.wants_csv = p->files.path != NULL};

    if (p->shared_attack && *p->shared_attack)
        report_add(&f.remarks, " With %s.", p->shared_attack);
    if (report_draws(p)) plot_draw_chart(&f, chart);
    return report_add_figure(p, &f);
}
