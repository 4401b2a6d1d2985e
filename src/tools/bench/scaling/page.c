/* page.c — the plots of `tally bench scaling`, made from its JSON. */

#include "tools/bench/scaling/result.h"

/* Both axes are logarithmic, so the ideal is a straight line and a slowdown stays visible. */
static tally_status draw_curve(html_page *p)
{
    enum { ALL, SAME, WORSE, IDEAL, SERIES };

    const size_t rows = json_array_size(p->rows);
    const size_t color = html_color(p, json_array_get(p->rows, rows - 1));
    const char *unit = report_format(&p->report, "%ss", html_text(p->result, "unit"));
    double x[IDEAL][HTML_MAX_ROWS], y[IDEAL][HTML_MAX_ROWS], ideal[] = {1, 1};
    plot_series series[SERIES] = {0};
    plot_chart c = {.name_column = "quality", .count = SERIES, .series = series};

    series[ALL].style.color = color;
    series[SAME] = (plot_series){"same", "same quality"};
    series[SAME].style = (plot_style){color, 0, PLOT_POINTS};
    series[WORSE] = (plot_series){"worse", "worse model"};
    series[WORSE].style = (plot_style){color, PLOT_HOLLOW_CIRCLE, PLOT_POINTS};
    series[IDEAL] = plot_guide("ideal", ideal, ideal);
    for (size_t i = 0; i < rows && i < HTML_MAX_ROWS; i++) {
        const json_t *row = json_array_get(p->rows, i);
        const int both[] = {
            ALL, json_is_true(json_object_get(row, "same_quality")) ? SAME : WORSE};

        for (const int *k = both; k < both + 2; k++) {
            series[*k].x = x[*k];
            series[*k].y = y[*k];
            x[*k][series[*k].count] = ideal[1] = html_number(row, "hosts");
            y[*k][series[*k].count++] = html_number(row, "speedup");
        }
    }
    c.caption =
        (plot_caption){"speedup", "Speedup of the whole run", html_clock_note(p)};
    c.x = (plot_axis){unit, unit, PLOT_COUNT, .is_logarithmic = true};
    c.y = (plot_axis){"speedup", "speedup", .is_logarithmic = true};
    return report_draw_chart(&p->report, &c);
}

tally_status scaling_draw(html_page *p)
{
    static const html_chart causes = {"time", "Seconds by cause", "seconds", "cause",
                                      1,      scaling_parts};

    if (html_number(json_array_get(p->rows, 0), "speedup") > 0)
        TALLY_TRY(draw_curve(p));
    return html_bars(p, &causes);
}
