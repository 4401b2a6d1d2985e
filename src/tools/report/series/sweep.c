/* sweep.c — the option that the runs vary, and their lines in plots against it.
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

enum { MAX_CURVES = 5 };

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

static bool is_in_line(const report_sweep *s, size_t k)
{
    for (size_t i = 0; i < s->line_count; i++)
        if (s->lines[i].runs >> k & 1) return true;
    return false;
}

static const char *name_line(report_page *p, const report_sweep *s, size_t i)
{
    const size_t k = s->lines[i].typical;
    const bool is_joined = s->lines[i].runs & ~report_runs_like(p, k, s->option);
    const char *except = is_joined ? SCALED_OPTIONS : s->option,
               *words = p->are_related || p->runs[k].title
                            ? report_words_of(p, k, except)
                            : p->name[k];

    if (is_joined)
        return report_format(p, "%s (hyperparameters vary)",
                             *words ? words : report_method(p, &p->runs[k]));
    if (p->runs[k].title && !(i >= s->line_count && is_in_line(s, k))) return words;
    if (i >= s->line_count && !isnan(s->x[k]))
        return report_format(p, "one host%s%s", *words ? ", " : "", words);
    if (*words) return words;
    if (i >= s->line_count) return report_format(p, "no %s", report_flag(p, s->option));
    return report_method(p, &p->runs[k]);
}

/* joins: runs whose batch size or learning rate changes with the hosts form one line. */
static report_sweep sweep_of(report_page *p, const char *option, bool joins)
{
    report_sweep s = {option, .is_numeric = true};

    for (size_t k = 0; k < p->count; k++)
        s.is_numeric &= read_number(&p->runs[k], option, &s.x[k]);
    for (size_t k = 0; k < p->count && !s.is_numeric; k++)
        s.x[k] = category_of(p, &s, &p->runs[k]);
    find_lines(p, &s, joins);
    for (size_t i = 0; i < s.count; i++)
        s.lines[i].name = name_line(p, &s, i);
    return s;
}

/* Without a number to connect them, each series is a point. */
static void use_series(const report_page *p, report_sweep *s)
{
    s->is_numeric = false;
    s->count = 0;
    for (size_t k = 0; k < p->count; k++)
        if (report_first(p->series[k]) == k)
            s->lines[s->count++] =
                (report_line){p->series[k], .typical = k, .name = p->series_name[k]};
    s->line_count = s->count;
}

/* The runs of each line that have fewer hosts than its largest, if there are too many curves to tell apart. */
static report_set find_hidden(const report_page *p, const report_sweep *s)
{
    report_set shown = 0;
    size_t series = 0;

    for (size_t k = 0; k < p->count; k++)
        series += report_first(p->series[k]) == k;
    if (series <= MAX_CURVES || !s->is_numeric || strcmp(s->option, "hosts") != 0 ||
        s->line_count < 2)
        return 0;
    for (const report_line *line = s->lines; line < s->lines + s->count; line++) {
        size_t most = line->typical;

        for (report_set rest = line->runs; rest; rest &= rest - 1)
            if (s->x[report_first(rest)] > s->x[most]) most = report_first(rest);
        shown |= p->series[most];
    }
    return report_all(p) & ~shown;
}

void report_find_sweeps(report_page *p)
{
    const char *name;
    json_t *value;

    json_object_foreach(p->varied, name, value)
    {
        if (!p->are_related || report_is_recorded(name)) continue;
        const report_sweep s = sweep_of(p, name, false);

        if (s.score > p->sweep.score) p->sweep = s;
    }
    if (!p->sweep.is_numeric) use_series(p, &p->sweep);
    p->hidden = find_hidden(p, &p->sweep);
    p->by_ranks = sweep_of(
        p, json_object_get(p->varied, "hosts") ? "hosts" : "ranks-per-host", true);
    report_choose_styles(p);
}
