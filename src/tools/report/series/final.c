/* final.c — the final quality, time and bytes of runs, against each other and against the option that they vary. */

#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <math.h>
#include <string.h>

static report_measure measure_of(const report_page *p, const char *name,
                                 const char *metric, plot_axis axis)
{
    report_measure m = {name, axis};

    for (size_t k = 0; k < p->count; k++) {
        const report_run *r = &p->runs[k];

        m.value[k] =
            report_has_ended(r) ? plot_value(report_run_last(r, metric)) : (double)NAN;
        if (isnan(m.value[k])) m.missing |= report_only(k);
    }
    return m;
}

report_measure report_quality(const report_page *p)
{
    static const char *const metrics[][3] = {
        {"test/accuracy",     "accuracy", "test accuracy"      },
        {"validate/accuracy", "accuracy", "validation accuracy"},
        {"test/loss",         "loss",     "test loss"          },
        {"policy/return",     "return",   "return"             },
        {"train/loss",        "loss",     "training loss"      },
    };
    size_t i = 0;

    while (i + 1 < sizeof metrics / sizeof *metrics &&
           !report_has_metric(p, metrics[i][0]))
        i++;
    return measure_of(p, metrics[i][1], metrics[i][0],
                      (plot_axis){metrics[i][2], metrics[i][1],
                                  i < 2 ? PLOT_SHARE : PLOT_NUMBER,
                                  .may_be_logarithmic = i >= 2});
}

report_measure report_time(report_page *p)
{
    return measure_of(p, "time", "train/seconds",
                      (plot_axis){report_time_label(p, "training time (s)"), "seconds",
                                  .may_be_logarithmic = true, .includes_zero = true});
}

report_measure report_bytes(const report_page *p)
{
    return measure_of(p, "bytes", REPORT_ALL_BYTES,
                      (plot_axis){"total gradient bytes", "bytes", PLOT_BYTES,
                                  .is_logarithmic = true});
}

report_measure report_option_measure(report_page *p)
{
    const report_sweep *s = &p->sweep;
    const bool is_hosts = strcmp(s->option, "hosts") == 0;
    const char *flag = report_flag(p, s->option);
    const char *word = strcmp(s->option, "attack.ranks") == 0      ? "attackers"
                       : is_hosts && !report_is_simulated(p->runs) ? "ranks"
                                                                   : NULL;
    report_measure m = {word ? word : flag + strspn(flag, "-")};
    plot_series values = {0};

    memcpy(m.value, s->x, sizeof m.value);
    report_summarize(p, report_all(p), s->x, s->x, s->x, &values);
    m.axis = (plot_axis){
        word || is_hosts ? m.name : flag,    m.name,
        .is_logarithmic = is_hosts,          .may_be_logarithmic = s->is_numeric,
        .category_count = s->category_count, .categories = s->categories,
        .tick_count = values.count,          .ticks = values.x};
    return m;
}

static tally_status draw(report_page *p, const report_measure *x,
                         const report_measure *y)
{
    const report_sweep *s = &p->sweep;
    plot_series series[2 * REPORT_RUNS_MOST];
    const double zeros[REPORT_RUNS_MOST] = {0};
    plot_chart c = {.name_column = "series",
                    x->axis,
                    y->axis,
                    s->count,
                    series,
                    .has_range_columns = true};
    bool has_idle = false;

    for (size_t k = 0; k < p->count; k++)
        has_idle |= *p->used_ranks[k] != '\0';
    for (size_t i = 0; i < c.count; i++) {
        const report_line *line = &s->lines[i];
        const bool is_line = i < s->line_count;

        series[i] = (plot_series){line->name, line->name, .style = line->style};
        series[i].is_level = !is_line && x->axis.ticks;
        series[i].style.stroke = series[i].is_level         ? PLOT_DASHED
                                 : is_line && s->is_numeric ? PLOT_LINE_POINTS
                                                            : PLOT_POINTS;
        if (series[i].is_level) series[i].style.marker = 0;
        report_summarize(p, line->runs, is_line && s->is_numeric ? s->x : zeros,
                         x->value, y->value, &series[i]);
    }
    c.caption.name = report_format(p, "final %s %s", y->name, x->name);
    c.caption.title = report_format(p, "Final %s against %s", y->name, x->name);
    c.caption.note = report_format(
        p, "%s%s%s%s",
        x->axis.ticks || !s->is_numeric
            ? ""
            : report_format(p, "Each point is a value of %s. ",
                            report_flag(p, s->option)),
        report_omitted(p, y->missing, "unfinished, or without this value"),
        has_idle ? "Some runs left ranks idle. " : "",
        y->axis.unit == PLOT_BYTES || x->axis.unit == PLOT_BYTES ? REPORT_TRAFFIC_NOTE
                                                                 : "");
    return report_draw_chart(p, &c);
}

tally_status report_draw_final(report_page *p)
{
    const report_measure quality = report_quality(p), time = report_time(p),
                         bytes = report_bytes(p);

    if (p->sweep.score) {
        const report_measure option = report_option_measure(p);

        TALLY_TRY(draw(p, &option, &quality));
        TALLY_TRY(draw(p, &option, &time));
        TALLY_TRY(draw(p, &option, &bytes));
    } else if (p->sweep.count < 2) {
        return TALLY_OK;
    }
    if (!p->sweep.is_numeric) TALLY_TRY(draw(p, &time, &quality));
    return draw(p, &bytes, &quality);
}
