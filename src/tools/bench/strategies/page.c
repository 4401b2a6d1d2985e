/* page.c — the cost of each strategy as an HTML page, with plots over the number of hosts. */

#include "tools/bench/html/html.h"
#include "tools/bench/strategies/table.h"

#include <math.h>
#include <string.h>

enum { PLOT_HEIGHT = 260 };

static const html_field fields[] = {
    {"hosts",          "Hosts"         },
    {"bytes_per_host", "Bytes per host"},
    {"exchange_ms",    "Exchange, ms"  },
    {"step_ms",        "Step, ms"      },
    {"efficiency",     "Efficiency"    },
    {"method",         "Method"        },
    {NULL,             NULL            }
};

typedef struct curves {
    const char *names[STRATEGIES_MAX];
    size_t colors[STRATEGIES_MAX], count;
} curves;

static curves curves_of(const json_t *rows)
{
    curves c = {0};

    for (size_t i = 0; i < json_array_size(rows) && c.count < STRATEGIES_MAX; i++) {
        const char *name = html_text(json_array_get(rows, i), "strategy");
        size_t k = 0;

        while (k < c.count && strcmp(c.names[k], name) != 0)
            k++;
        c.names[k] = name;
        c.colors[k] = PLOT_RUN + k;
        c.count += k == c.count;
    }
    return c;
}

/* A share has a linear axis up to 1, and values that differ tenfold have a logarithmic one. */
static tally_status draw(html_page *p, const curves *c, html_field field, double scale,
                         bool is_share)
{
    report_plot plot = {.height = PLOT_HEIGHT, .title = field.title, .words = c->names};
    double min = HUGE_VAL, max = 0, hosts = 1;

    for (size_t k = 0; k < c->count; k++) {
        report_add(&plot.script, "$c%zu << EOD\n", k);
        for (size_t i = 0; i < json_array_size(p->rows); i++) {
            const json_t *row = json_array_get(p->rows, i);
            const double y = scale * html_number(row, field.key);

            hosts = html_number(row, "hosts");
            if (!(y > 0) || strcmp(html_text(row, "strategy"), c->names[k]) != 0)
                continue;
            min = fmin(min, y);
            max = fmax(max, y);
            report_add(&plot.script, "%.0f %.10g\n", hosts, y);
            report_add(&plot.description, "%s on %.0f hosts: %.3g. ", c->names[k],
                       hosts, y);
        }
        report_add(&plot.script, "EOD\n");
    }
    report_add(&plot.script,
               "set lmargin at screen 0.18\nset rmargin at screen 0.95\n"
               "set tmargin at screen 0.95\nset bmargin at screen 0.2\n"
               "set xlabel 'hosts' offset 0, 0.4 tc rgb '#010101'\nset logscale x 2\n"
               "set format y '%%g'\nset xrange [%.10g:%.10g]\n",
               0.9 * html_number(json_array_get(p->rows, 0), "hosts"), 1.1 * hosts);
    if (is_share || !(max > 0))
        report_add(&plot.script, "set yrange [0:1.05]\n");
    else if (max < 10 * min)
        report_add(&plot.script, "set yrange [0:%.10g]\n", 1.1 * max);
    else
        report_add(&plot.script, "set logscale y\nset yrange [1e%.0f:1e%.0f]\n",
                   floor(log10(min)), floor(log10(max)) + 1);
    for (size_t k = 0; k < c->count; k++)
        report_add(
            &plot.script,
            "%s $c%zu with linespoints lw 2.2 pt %zu ps 0.7 lc rgb '%s' title '@%zu@'",
            k ? "," : "plot", k, 5 + 2 * k, plot_colour(c->colors[k]), k);
    report_add(&plot.script, "\n");
    return report_draw(&p->report, &plot, plot.title,
                       is_share ? "Higher is better." : "Lower is better.");
}

static void write_lines(html_page *p, const char *key)
{
    const json_t *lines = json_object_get(p->result, key);

    for (size_t i = 0; i < json_array_size(lines); i++)
        sheet_say(&p->report.sheet, "%s", json_string_value(json_array_get(lines, i)));
}

static tally_status write_costs(html_page *p)
{
    const curves c = curves_of(p->rows);

    if (p->report.draws) {
        sheet_legend(&p->report.sheet, c.count, c.colors, c.names);
        sheet_pictures_begin(&p->report.sheet);
        TALLY_TRY(
            draw(p, &c, (html_field){"step_ms", "Milliseconds per step"}, 1, false));
        TALLY_TRY(draw(p, &c, (html_field){"bytes_per_host", "MB per host and step"},
                       1e-6, false));
        TALLY_TRY(draw(p, &c, (html_field){"efficiency", "Efficiency"}, 1, true));
        sheet_pictures_end(&p->report.sheet);
    }
    html_table(p, "One step", false, fields);
    write_lines(p, "notes");
    return TALLY_OK;
}

static tally_status write_assumptions(html_page *p)
{
    write_lines(p, "assumptions");
    return TALLY_OK;
}

tally_status strategies_page_write(const strategies_table *t)
{
    static const html_section sections[] = {
        {"costs",       "Costs",       write_costs      },
        {"assumptions", "Assumptions", write_assumptions},
        {"command",     "Command",     html_command     },
        {NULL,          NULL,          NULL             },
    };
    html_page p = {
        .result = t->result,
        .rows = json_object_get(t->result, "rows"),
        .label = {"strategy", "Strategy"},
        .call = t->call
    };

    p.title = report_format(&p.report, "Tally benchmark: the %s cost of each strategy",
                            html_text(t->result, "basis"));
    return html_write(&p, sections, t->job->html);
}
