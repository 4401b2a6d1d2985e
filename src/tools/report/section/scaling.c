/* scaling.c — speed-up and efficiency of runs that differ in their ranks alone.
 *
 *     speed(n)      = samples of a step / seconds of a step, on n ranks
 *     speed-up(n)   = speed(n) / speed(b)    b: the fewest ranks of the series
 *     efficiency(n) = b speed-up(n) / n
 *
 * Weak scaling: the samples of each rank are the same; strong: those of a step. Several
 * runs on the same ranks count by their mean speed.  What does not change how long a
 * step takes (seed, rate, epochs, ...) may differ.  The first step takes many times as
 * long as others, so a run of a few has no speed. */

#include "base/declaration.h"
#include "base/scalar.h"
#include "tools/report/options.h"
#include "tools/report/page.h"
#include "train/server/consistency/consistency.h"
#include "train/trainer.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS_LEAST = 10 };

typedef struct point {
    size_t run, series;
    double ranks, nodes, samples; /* of a step */
    double speed;                 /* samples a second; NAN: it has none */
    double speedup, efficiency;
} point;

typedef struct series {
    size_t first; /* run */
    bool weak;
    double base, base_speed; /* the fewest ranks, and their mean speed */
} series;

typedef struct scaling {
    const report_page *page;
    point points[REPORT_RUNS_MOST];
    series all[REPORT_RUNS_MOST];
    const char *names[REPORT_RUNS_MOST]; /* of the series */
    size_t count;                        /* of series */
} scaling;

enum { ALONE = REPORT_RUNS_MOST }; /* the series of a run that is in none */

/* ---- a run's speed ---- */

static double dedicated_servers(const report_run *r)
{
    const char *trainer = report_run_option(r, "trainer");
    const tally_consistency_ops *consistency = (const void *)tally_spec_member(
        &tally_consistency_family, report_run_option(r, "consistency"));
    char servers[OPTION_WORD], computes[OPTION_WORD];
    tally_server o = {.servers = servers};

    option_value(trainer, "servers", servers);
    option_value(trainer, "computes", computes);
    if (strcmp(computes, "true") == 0) o.computes = COMPUTES_YES;
    if (strcmp(computes, "false") == 0) o.computes = COMPUTES_NO;
    return consistency && tally_server_computes(&o, consistency)
               ? 0
               : strtod(servers, NULL);
}

/* A step has as many batches as ranks that do not only serve; without a rule it has all
 * rows, whose number does not matter. */
static double samples_of(const report_run *r, double ranks)
{
    double batch = strtod(report_run_option(r, "batch"), NULL) *
                   strtod(report_run_option(r, "accumulate"), NULL);
    const char *trainer = report_run_option(r, "trainer");

    if (!tally_trainer_spec_has(trainer, TALLY_STEPS_BY_RULE)) return 1;
    return batch * (ranks - dedicated_servers(r));
}

static void measure(scaling *s, size_t run)
{
    const report_run *r = &s->page->runs[run];
    point *p = &s->points[run];
    double on_node_0 = report_run_number(r, "ranks_on_node_0");
    double seconds = report_run_per_step(r, "train/seconds");
    bool warm = report_run_steps(r) >= STEPS_LEAST;

    *p = (point){.run = run, .series = ALONE, .ranks = report_run_number(r, "ranks")};
    p->nodes = on_node_0 > 0 ? ceil(p->ranks / on_node_0) : (double)NAN;
    p->samples = samples_of(r, p->ranks);
    bool counts = warm && seconds > 0 && p->ranks > 0 && p->samples > 0;
    p->speed = counts ? p->samples / seconds : (double)NAN;
}

/* ---- series ---- */

/* Whether two texts of an option may stand in one series. */
static bool agrees(const char *name, const char *a, const char *b)
{
    static const char *const free_options[] = {"out",
                                               "seed",
                                               "rate",
                                               "rate_scaling",
                                               "rate_reference",
                                               "schedule",
                                               "epochs",
                                               "steps",
                                               "warmup",
                                               "validate",
                                               "checkpoint_every",
                                               "keep",
                                               "batch",
                                               "patience",
                                               "log_every",
                                               "validate_every",
                                               "census",
                                               "replica_every",
                                               "resync",
                                               "start",
                                               "trace",
                                               "trace_spans",
                                               "timeout"};
    static const char *const crew[] = {"ranks", "node", NULL};

    for (size_t i = 0; i < sizeof free_options / sizeof *free_options; i++)
        if (strcmp(name, free_options[i]) == 0) return true;
    return strcmp(name, "comm") == 0 ? option_same_but(a, b, crew) : strcmp(a, b) == 0;
}

/* mpirun's ranks and a rank alone both run on "auto"; a simulated one does not. */
static bool are_alike(const report_run *a, const report_run *b)
{
    static const char *const facts[] = {"precision", "machine", "layout"};
    const char *name;
    json_t *value;

    for (size_t i = 0; i < sizeof facts / sizeof *facts; i++)
        if (!json_equal(json_object_get(a->manifest, facts[i]),
                        json_object_get(b->manifest, facts[i])) &&
            json_object_get(a->manifest, facts[i]))
            return false;
    json_object_foreach(a->options, name, value)
    {
        if (!agrees(name, report_run_option(a, name), report_run_option(b, name)))
            return false;
    }
    return true;
}

static bool same_work(const point *a, const point *b, bool weak)
{
    double x = weak ? a->samples / a->ranks : a->samples;
    double y = weak ? b->samples / b->ranks : b->samples;

    return fabs(x - y) < 1e-9 * x;
}

/* The runs of a series with run `first`; false: there are none on other ranks. */
static bool gather(scaling *s, size_t first, bool weak)
{
    const report_page *page = s->page;
    point *a = &s->points[first];
    bool others = false;

    for (size_t pass = 0; pass < 2; pass++) {
        for (size_t k = first; k < page->count; k++) {
            point *b = &s->points[k];

            if (b->series != ALONE || isnan(b->speed) || !same_work(a, b, weak) ||
                !are_alike(&page->runs[first], &page->runs[k]))
                continue;
            others = others || fabs(a->ranks - b->ranks) > 0.5;
            if (pass == 1 && k != first) b->series = s->count;
        }
        if (!others) return false;
    }
    a->series = s->count;
    return true;
}

static double mean_speed(const scaling *s, size_t i, double ranks)
{
    double sum = 0, n = 0;

    for (size_t k = 0; k < s->page->count; k++) {
        const point *p = &s->points[k];

        if (p->series != i || fabs(p->ranks - ranks) > 0.5) continue;
        sum += p->speed;
        n++;
    }
    return sum / n;
}

/* By how their ranks agree, or by the first run where that is taken. */
static void name_series(report_page *page, scaling *s, size_t i)
{
    const series *of = &s->all[i];
    const char *name = report_method(page, &page->runs[of->first]);
    bool iterates = fabs(s->points[of->first].samples - 1) < 0.5, taken = false;

    for (size_t k = 0; k < i; k++)
        taken = taken || strcmp(s->names[k], name) == 0;
    s->names[i] = report_format(page, "%s%s", taken ? page->label[of->first] : name,
                                of->weak || iterates ? "" : " (strong)");
}

static void finish(scaling *s, size_t first, bool weak)
{
    series *of = &s->all[s->count];

    *of = (series){.first = first, .weak = weak, .base = (double)INFINITY};
    for (size_t k = 0; k < s->page->count; k++)
        if (s->points[k].series == s->count)
            of->base = fmin(of->base, s->points[k].ranks);
    of->base_speed = mean_speed(s, s->count, of->base);
    for (size_t k = 0; k < s->page->count; k++) {
        point *p = &s->points[k];

        if (p->series != s->count) continue;
        p->speedup = p->speed / of->base_speed;
        p->efficiency = of->base * p->speedup / p->ranks;
    }
    s->count++;
}

static void find_series(scaling *s, const report_page *page)
{
    *s = (scaling){.page = page};
    for (size_t k = 0; k < page->count; k++)
        measure(s, k);
    for (int weak = 1; weak >= 0; weak--)
        for (size_t k = 0; k < page->count; k++) {
            if (s->points[k].series != ALONE || isnan(s->points[k].speed) ||
                !gather(s, k, weak == 1))
                continue;
            finish(s, k, weak == 1);
        }
}

bool report_has_scaling(const report_page *p)
{
    scaling s;

    find_series(&s, p);
    return s.count > 0;
}

/* ---- pictures ---- */

static int by_ranks(const void *a, const void *b)
{
    const point *const *x = a, *const *y = b;

    return tally_compare_doubles(&(*x)->ranks, &(*y)->ranks);
}

/* The points of series i by their ranks; returns how many. */
static size_t sort(const scaling *s, size_t i, const point *points[])
{
    size_t n = 0;

    for (size_t k = 0; k < s->page->count; k++)
        if (s->points[k].series == i) points[n++] = &s->points[k];
    qsort(points, n, sizeof *points, by_ranks);
    return n;
}

/* Mean speed-up, or efficiency, for each number of ranks of series i; returns how many. */
static size_t find_means(const scaling *s, size_t i, bool efficiency, double *x,
                         double *y)
{
    const point *points[REPORT_RUNS_MOST];
    size_t n = sort(s, i, points), count = 0;

    for (size_t k = 0; k < n; k++) {
        const double ranks = points[k]->ranks;

        if (count && fabs(ranks - x[count - 1]) < 0.5) continue;
        x[count] = ranks;
        y[count++] = mean_speed(s, i, ranks) / s->all[i].base_speed *
                     (efficiency ? s->all[i].base / ranks : 1);
    }
    return count;
}

static plot_chart chart_of(report_page *page, bool efficiency)
{
    const char *name = efficiency ? "efficiency" : "speedup";
    plot_chart c = {.name_column = "series"};

    c.caption.name = name;
    c.caption.title = efficiency ? "Efficiency against ranks" : "Speedup against ranks";
    c.caption.note = report_format(page, "Relative to the fewest ranks, by %s.",
                                   report_time_label(page, "training time"));
    c.x = (plot_axis){"ranks", "ranks", PLOT_COUNT, .is_logarithmic = true};
    c.y = (plot_axis){name, name, efficiency ? PLOT_SHARE : PLOT_NUMBER,
                      .is_logarithmic = !efficiency, .includes_zero = true};
    return c;
}

static tally_status draw(report_page *page, const scaling *s, bool efficiency)
{
    double x[REPORT_RUNS_MOST], y[REPORT_RUNS_MOST], ends[2] = {(double)INFINITY, 0};
    plot_series lines[REPORT_RUNS_MOST + 1];
    plot_style styles[REPORT_RUNS_MOST];
    plot_chart c = chart_of(page, efficiency);

    for (size_t i = 0, used = 0; i < s->count; used += lines[i++].count) {
        styles[i] =
            (plot_style){page->style[s->all[i].first].color, 0, PLOT_LINE_POINTS};
        report_choose_marker(styles, i);
        lines[i] =
            (plot_series){s->names[i],
                          s->names[i],
                          .style = styles[i],
                          .count = find_means(s, i, efficiency, x + used, y + used),
                          .x = x + used,
                          .y = y + used};
        ends[0] = fmin(ends[0], x[used]);
        ends[1] = fmax(ends[1], x[used + lines[i].count - 1]);
    }
    const double ideal[] = {1, efficiency ? 1 : ends[1] / ends[0]};

    lines[s->count] = plot_guide("ideal", ends, ideal);
    c.series = lines;
    c.count = s->count + 1;
    return report_draw_chart(page, &c);
}

static tally_status draw_both(report_page *p, const scaling *s)
{
    if (!report_draws(p)) return TALLY_OK;
    sheet_pictures_begin(&p->sheet);
    TALLY_TRY(draw(p, s, false));
    TALLY_TRY(draw(p, s, true));
    sheet_pictures_end(&p->sheet);
    return TALLY_OK;
}

/* ---- the table ---- */

static void write_point(report_sheet *s, const scaling *of, const point *p)
{
    bool counts = fabs(p->samples - 1) > 0.5;

    sheet_words(s, of->page->label[p->run]);
    sheet_words(s, of->names[p->series]);
    sheet_number(s, p->ranks);
    sheet_number_if(s, !isnan(p->nodes), p->nodes);
    sheet_number_if(s, counts, p->samples);
    sheet_number(s, 1000 * p->samples / p->speed);
    sheet_number_if(s, counts, p->speed);
    sheet_number(s, p->speedup);
    sheet_percent(s, p->efficiency);
}

static void write_table(report_page *p, const scaling *s)
{
    static const char *const heads[] = {"run",        "series",        "#ranks",
                                        "#nodes",     "#samples/step", "#mean ms/step",
                                        "#samples/s", "#speedup",      "#efficiency"};
    const point *points[REPORT_RUNS_MOST];

    sheet_table_begin(&p->sheet, false, "Throughput by number of ranks",
                      sizeof heads / sizeof *heads, heads);
    for (size_t i = 0; i < s->count; i++) {
        size_t n = sort(s, i, points);

        for (size_t k = 0; k < n; k++)
            write_point(&p->sheet, s, points[k]);
    }
    sheet_table_end(&p->sheet);
}

tally_status report_write_scaling(report_page *p)
{
    scaling s;

    find_series(&s, p);
    for (size_t i = 0; i < s.count; i++)
        name_series(p, &s, i);
    sheet_say(&p->sheet,
              "A series consists of runs that differ in the number of ranks and "
              "in nothing else that affects step time. Speedup is throughput "
              "relative to the run with the fewest ranks. Efficiency is speedup "
              "divided by the ideal speedup, the dashed line. The batch size is "
              "fixed per rank (weak scaling) or, where marked strong, in total. "
              "Runs of fewer than %d steps are omitted.",
              STEPS_LEAST);
    TALLY_TRY(draw_both(p, &s));
    write_table(p, &s);
    return TALLY_OK;
}
