/* page.c — the cost of each strategy as an HTML page, with plots over the number of hosts. */

#include "tools/bench/html/html.h"
#include "tools/bench/strategies/table.h"

#include <string.h>

static const cli_column fields[] = {
    {"hosts",          "Hosts"         },
    {"link",           "Link"          },
    {"bytes_per_host", "Bytes per host"},
    {"exchange_ms",    "Exchange, ms"  },
    {"step_ms",        "Step, ms"      },
    {"efficiency",     "Efficiency"    },
    {"speedup",        "Speedup"       },
    {"idle_hosts",     "Idle hosts"    },
    {"method",         "Method"        },
    {NULL,             NULL            }
};

/* A line for each strategy and link, of the rows' values of y.column. */
static tally_status draw(html_page *p, plot_caption caption, plot_axis y)
{
    enum { LINES = (STRATEGIES_MAX + 1) * STRATEGIES_MAX_LINKS }; /* with a baseline */

    plot_series lines[LINES] = {0};
    plot_style styles[LINES];
    double hosts[LINES][HTML_MAX_ROWS], values[LINES][HTML_MAX_ROWS];
    const plot_axis x = {"hosts", "hosts", PLOT_COUNT, .is_logarithmic = true};
    plot_chart c = {caption, "strategy", x, y, .series = lines};

    for (size_t i = 0; i < json_array_size(p->rows); i++) {
        const json_t *row = json_array_get(p->rows, i);
        const char *link = html_text(row, "link");
        const char *name = report_format(
            &p->report, "%s%s%s", html_text(row, "strategy"), *link ? ", " : "", link);
        size_t k = 0;

        while (k < c.count && strcmp(lines[k].name, name) != 0)
            k++;
        if (k == LINES || lines[k].count == HTML_MAX_ROWS) continue;
        if (k == c.count) {
            styles[c.count++] = (plot_style){html_color(p, row), 0, PLOT_LINE_POINTS};
            report_choose_marker(styles, k);
            lines[k] = (plot_series){name, name, .style = styles[k], .x = hosts[k],
                                     .y = values[k]};
        }
        hosts[k][lines[k].count] = html_number(row, "hosts");
        values[k][lines[k].count++] = html_number(row, y.column);
    }
    c.caption.note = report_format(&p->report, "The %s cost. %s is better.",
                                   html_text(p->result, "basis"),
                                   y.unit == PLOT_SHARE ? "Higher" : "Lower");
    return report_draw_chart(&p->report, &c);
}

static void write_lines(html_page *p, const char *key)
{
    const json_t *lines = json_object_get(p->result, key);

    for (size_t i = 0; i < json_array_size(lines); i++)
        sheet_say(&p->report.sheet, "%s", json_string_value(json_array_get(lines, i)));
}

static tally_status draw_costs(html_page *p)
{
    TALLY_TRY(draw(p, (plot_caption){"step-time", "Time per step"},
                   (plot_axis){"milliseconds", "step_ms", .may_be_logarithmic = true,
                               .includes_zero = true}));
    TALLY_TRY(draw(p, (plot_caption){"bytes", "Bytes per host and step"},
                   (plot_axis){"bytes sent", "bytes_per_host", PLOT_BYTES,
                               .may_be_logarithmic = true, .includes_zero = true}));
    return draw(
        p, (plot_caption){"efficiency", "Efficiency"},
        (plot_axis){"efficiency", "efficiency", PLOT_SHARE, .includes_zero = true});
}

static void write_tables(html_page *p)
{
    html_table(p, p->rows, "One step", fields);
    html_say(p, "%s", STRATEGIES_LEGEND);
    write_lines(p, "notes");
    html_section(p, "assumptions", "Assumptions");
    write_lines(p, "assumptions");
}

tally_status strategies_page_write(const strategies_table *t)
{
    html_page p = {
        NULL,
        t->result,
        json_object_get(t->result, "rows"),
        {"strategy", "Strategy"},
        t->call,
        write_tables,
        draw_costs
    };

    p.title = report_format(&p.report, "Tally benchmark: the %s cost of each strategy",
                            html_text(t->result, "basis"));
    return html_write(&p);
}
