/* page.c — the result of `tally bench scaling` as an HTML page, made from its JSON. */

#include "tools/bench/fairness/tables.h"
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

static tally_status draw(html_page *p)
{
    static const html_chart causes = {"time", "Seconds by cause", "seconds", "cause",
                                      1,      scaling_parts};

    if (html_number(json_array_get(p->rows, 0), "speedup") > 0)
        TALLY_TRY(draw_curve(p));
    TALLY_TRY(html_bars(p, &causes));
    return TALLY_OK;
}

static tally_status write_speedup(html_page *p)
{
    static const html_field fields[] = {
        {"seconds",      "Seconds"     },
        {"speedup",      "Speedup"     },
        {"efficiency",   "Efficiency"  },
        {"same_quality", "Same quality"},
        {NULL,           NULL          }
    };
    char text[SCALING_TEXT_MAX];

    sheet_say(&p->report.sheet, "%s", scaling_conclusion(p->result, text));
    TALLY_TRY(draw(p));
    sheet_say(&p->report.sheet, "%s", scaling_method(p->result, text));
    html_table(p, "The whole run", false, fields);
    return TALLY_OK;
}

static tally_status write_quality(html_page *p)
{
    static const html_field fields[] = {
        {"accuracy",     "Accuracy"    },
        {"loss",         "Loss"        },
        {"same_quality", "Same quality"},
        {NULL,           NULL          }
    };

    sheet_say(
        &p->report.sheet,
        "A model has the same quality if it is at most %g points less accurate than that of the first row; "
        "without an accuracy, if its loss is at most %g %% higher.",
        100 * SCALING_ACCURACY_TOLERANCE, 100 * SCALING_LOSS_TOLERANCE);
    html_table(p, "Final quality", false, fields);
    return TALLY_OK;
}

static tally_status write_time(html_page *p)
{
    sheet_say(
        &p->report.sheet,
        "Ideal is the work of the first row, divided evenly. Extra samples come from more epochs. Link is the "
        "wait for transfers and the CPU time of the transport, and imbalance the wait for slower ranks. Fixed work, such as updates and compression, "
        "does not shrink with a rank's batch; it is negative where a sample became cheaper.");
    html_table(p, "Seconds by cause", false, scaling_parts);
    return TALLY_OK;
}

static tally_status write_runs(html_page *p)
{
    static const html_field fields[] = {
        {"ranks",         "Ranks"                 },
        {"threads",       "Threads per rank"      },
        {"batch",         "Batch per rank"        },
        {"epochs",        "Epochs"                },
        {"steps",         "Steps"                 },
        {"busiest_share", "Busiest worker's share"},
        {"seconds_min",   "Minimum seconds"       },
        {"seconds_max",   "Maximum seconds"       },
        {NULL,            NULL                    }
    };

    html_table(p, "The size of each run", true, fields);
    for (size_t i = 0; i < json_array_size(p->rows); i++) {
        const json_t *row = json_array_get(p->rows, i);
        const char *flags = html_text(json_object_get(row, "auto"), "flags");

        if (*flags)
            sheet_say(&p->report.sheet, "On %s, auto chose %s.",
                      html_text(row, "label"), flags);
    }
    return TALLY_OK;
}

tally_status scaling_page_write(html_output output, const json_t *result,
                                const bench_call *call)
{
    static const html_section sections[] = {
        {"speedup",  "Speedup",             write_speedup     },
        {"quality",  "Quality",             write_quality     },
        {"recipes",  "Recipes and seeds",   bench_html_records},
        {"time",     "Where the time went", write_time        },
        {"runs",     "Runs",                write_runs        },
        {"failures", "Failures",            html_failures     },
        {"command",  "Command",             html_command      },
        {NULL,       NULL,                  NULL              },
    };
    html_page p = {
        .title = "Tally benchmark: what more hosts gain",
        .result = result,
        .rows = json_object_get(result, "rows"),
        .label = {"label", "Size"},
        .call = call
    };

    return html_write(&p, sections, output);
}
