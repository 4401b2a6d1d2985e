/* sweep.c — the final quality, time and bytes against the option that the runs vary.
 *
 * Runs that differ only in that option form a line.  Of several options, the hosts are preferred, then a
 * number, and then the one with the fewest lines. */

#include "data/json.h"
#include "plan/request/names.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

void report_summarize(report_page *p, report_set runs, const double *by,
                      const double *x, const double *y, plot_series *s)
{
    plot_mean mean = plot_mean_open(s, &p->memory, REPORT_RUNS_MOST);

    for (double at = -(double)INFINITY; at < (double)INFINITY;) {
        double next = (double)INFINITY;

        for (report_set rest = runs; rest; rest &= rest - 1) {
            const size_t k = report_first(rest);

            if (by[k] > at)
                next = fmin(next, by[k]);
            else if (by[k] >= at && !isnan(y[k]))
                plot_mean_add(&mean, x[k], y[k]);
        }
        plot_mean_end_point(&mean);
        at = next;
    }
}

/* ---- the option ---- */

/* ranks: "3x4", "0-7x12", "all" or "". */
static double count_ranks(const report_run *r, const char *ranks)
{
    double count = strcmp(ranks, "all") == 0 ? report_run_ranks(r) : 0;

    for (char *end; *ranks >= '0' && *ranks <= '9'; ranks = end + (*end != '\0')) {
        const long first = strtol(ranks, &end, 10);

        count += *end == '-' ? (double)(strtol(end + 1, &end, 10) - first) + 1 : 1;
    }
    return count;
}

/* Returns false if the value is no number.  A run that was not given the option has the value that it
 * used, unless that is 0 for "none". */
static bool read_number(const report_run *r, const char *name, double *x)
{
    const char *given = tally_json_text_at(r->given, name),
               *text = *given ? given : report_run_key(r, name);
    char *end;

    *x = strtod(text, &end);
    if (strcmp(name, "attack.ranks") == 0)
        *x = count_ranks(r, text);
    else if (*given)
        return !*end && isfinite(*x);
    else if (*end || !*text || (*x <= 0 && !strchr(name, '.')))
        *x = (double)NAN;
    return true;
}

/* The label has the option's value as typed, and those of its keys that were typed separately. */
static double category_of(report_page *p, report_sweep *s, const report_run *r)
{
    const char *words = tally_json_text_at(r->words, s->option), *name,
               *given = tally_json_text_at(r->given, s->option),
               *label = *words == '-' && !strchr(s->option, '.')
                            ? strchr(words, ' ') + 1
                        : *given ? given
                                 : "default";
    json_t *value;
    size_t i = 0;

    json_object_foreach(r->words, name, value)
    {
        if (tally_config_field_is_of(name, s->option) &&
            json_object_get(p->varied, name) &&
            strcmp(json_string_value(value), words) != 0)
            label = report_format(p, "%s %s", label, json_string_value(value));
    }
    while (i < s->category_count && strcmp(s->categories[i], label) != 0)
        i++;
    if (i == s->category_count) s->categories[s->category_count++] = label;
    return (double)i;
}

/* A scaling study may set these by hand for each number of hosts. */
#define SCALED_OPTIONS REPORT_FREE_OPTIONS " batch accumulate global_batch"

static bool has_two_points(const report_sweep *s, report_set runs)
{
    for (report_set rest = runs; rest; rest &= rest - 1)
        if (fabs(s->x[report_first(rest)] - s->x[report_first(runs)]) > 0) return true;
    return false;
}

/* The line of run k.  If that is a single point, it joins the other single points that differ only in
 * SCALED_OPTIONS, unless two series would share a value. */
static report_set join_points(const report_page *p, const report_sweep *s, size_t k)
{
    const report_set own = report_runs_like(p, k, s->option);
    report_set runs = report_runs_like(p, k, SCALED_OPTIONS);

    for (size_t i = 0; i < p->count; i++)
        if (runs >> i & 1 && has_two_points(s, report_runs_like(p, i, s->option)))
            runs &= ~report_only(i);
    for (size_t i = 0; i < p->count; i++)
        for (report_set rest = runs & ~p->series[i]; rest; rest &= rest - 1)
            if (runs >> i & 1 && !(fabs(s->x[report_first(rest)] - s->x[i]) > 0))
                return own;
    return runs >> k & 1 ? runs : own;
}

/* A run with the lowest value, such as one host or no attacker, may belong to several lines, so the
 * others begin theirs first. */
static void find_lines(const report_page *p, report_sweep *s, bool joins)
{
    const bool is_hosts = strcmp(s->option, "hosts") == 0;
    report_set references = 0, taken = 0;
    double lowest = (double)INFINITY;

    for (size_t k = 0; k < p->count; k++) {
        lowest = fmin(lowest, s->x[k]);
        if (isnan(s->x[k]) || (is_hosts && report_is_baseline(p, k)))
            references |= report_only(k);
    }
    for (size_t i = 0; i < 2 * p->count; i++) {
        const size_t k = i % p->count;

        if ((taken | references) >> k & 1 || (i == k && s->x[k] <= lowest)) continue;
        const report_set line =
            joins ? join_points(p, s, k) : report_runs_like(p, k, s->option);

        for (size_t other = 0; other < p->count; other++)
            s->score += line >> other & 1 && fabs(s->x[other] - s->x[k]) > 0;
        s->lines[s->count++] = (report_line){line, .typical = k};
        taken |= line;
    }
    s->line_count = s->count;
    for (size_t k = 0; k < p->count; k++)
        if (references >> k & 1 && report_first(p->series[k]) == k)
            s->lines[s->count++] = (report_line){p->series[k], .typical = k};
    if (s->score)
        s->score = REPORT_RUNS_MOST * (1U + s->is_numeric + is_hosts) - s->line_count;
}

static const char *name_line(report_page *p, const report_sweep *s, size_t i)
{
    const size_t k = s->lines[i].typical;
    const bool is_joined = s->lines[i].runs & ~report_runs_like(p, k, s->option);
    const char *except = is_joined ? SCALED_OPTIONS : s->option,
               *words = p->are_related ? report_words_of(p, k, except) : p->label[k];

    if (is_joined)
        return report_format(p, "%s (hyperparameters vary)",
                             *words ? words : report_method(p, &p->runs[k]));
    if (i >= s->line_count && !isnan(s->x[k]))
        return report_format(p, "one host%s%s", *words ? ", " : "", words);
    if (*words) return words;
    if (i >= s->line_count) return report_format(p, "no %s", report_flag(p, s->option));
    return s->is_numeric ? report_method(p, &p->runs[k]) : "all runs";
}

report_sweep report_sweep_of(report_page *p, const char *option, bool joins)
{
    report_sweep s = {option, .is_numeric = true};

    for (size_t k = 0; k < p->count; k++)
        s.is_numeric &= read_number(&p->runs[k], option, &s.x[k]);
    for (size_t k = 0; k < p->count && !s.is_numeric; k++)
        s.x[k] = category_of(p, &s, &p->runs[k]);
    find_lines(p, &s, joins);
    report_choose_styles(p, s.lines, s.count);
    for (size_t i = 0; i < s.count; i++)
        s.lines[i].name = name_line(p, &s, i);
    return s;
}

/* ---- plots ---- */

typedef struct measure {
    const char *name;
    plot_axis axis;
    double value[REPORT_RUNS_MOST]; /* of each run, or NAN */
    report_set missing;
} measure;

static measure measure_of(const report_page *p, const char *name, const char *metric,
                          plot_axis axis)
{
    measure m = {name, axis};

    for (size_t k = 0; k < p->count; k++) {
        const report_run *r = &p->runs[k];

        m.value[k] =
            report_has_ended(r) ? plot_value(report_run_last(r, metric)) : (double)NAN;
        if (isnan(m.value[k])) m.missing |= report_only(k);
    }
    return m;
}

static measure quality_of(const report_page *p)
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

static measure option_of(report_page *p, const report_sweep *s)
{
    const bool is_hosts = strcmp(s->option, "hosts") == 0;
    const char *flag = report_flag(p, s->option);
    const char *word = strcmp(s->option, "attack.ranks") == 0      ? "attackers"
                       : is_hosts && !report_is_simulated(p->runs) ? "ranks"
                                                                   : NULL;
    measure m = {word ? word : flag + strspn(flag, "-")};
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

static tally_status draw(report_page *p, const report_sweep *s, const measure *x,
                         const measure *y)
{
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
        report_summarize(p, line->runs, is_line ? s->x : zeros, x->value, y->value,
                         &series[i]);
    }
    c.caption.name = report_format(p, "final %s %s", y->name, x->name);
    c.caption.title = report_format(p, "Final %s against %s", y->name, x->name);
    c.caption.note = report_format(
        p, "%s%s%s%s",
        x->axis.ticks ? ""
                      : report_format(p, "Each point is a value of %s. ",
                                      report_flag(p, s->option)),
        report_omitted(p, y->missing, "unfinished, or without this value"),
        has_idle ? "Some runs left ranks idle. " : "",
        y->axis.unit == PLOT_BYTES || x->axis.unit == PLOT_BYTES ? REPORT_TRAFFIC_NOTE
                                                                 : "");
    return report_draw_chart(p, &c);
}

tally_status report_draw_sweep(report_page *p)
{
    report_sweep best = {0};
    const char *name;
    json_t *value;

    if (!p->are_related) return TALLY_OK;
    json_object_foreach(p->varied, name, value)
    {
        const report_sweep s = report_sweep_of(p, name, false);

        if (s.score > best.score) best = s;
    }
    if (!best.score) return TALLY_OK;
    const measure option = option_of(p, &best), quality = quality_of(p);
    const measure time =
        measure_of(p, "time", "train/seconds",
                   (plot_axis){report_time_label(p, "training time (s)"), "seconds",
                               .may_be_logarithmic = true, .includes_zero = true});
    const measure bytes = measure_of(p, "bytes", REPORT_ALL_BYTES,
                                     (plot_axis){"total gradient bytes", "bytes",
                                                 PLOT_BYTES, .is_logarithmic = true});

    sheet_pictures_begin(&p->sheet);
    TALLY_TRY(draw(p, &best, &option, &quality));
    TALLY_TRY(draw(p, &best, &option, &time));
    TALLY_TRY(draw(p, &best, &option, &bytes));
    if (best.is_numeric) TALLY_TRY(draw(p, &best, &bytes, &quality));
    sheet_pictures_end(&p->sheet);
    return TALLY_OK;
}
