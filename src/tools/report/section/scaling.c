/* scaling.c — speed-up and efficiency of runs that differ in their ranks alone.
 *
 *     speed(n)      = samples of a step / seconds of a step, on n ranks
 *     speed-up(n)   = speed(n) / speed(b)    b: the ranks of the base
 *     efficiency(n) = b speed-up(n) / n
 *
 * The base is the same model and data on one host with an ordinary optimizer, or else the
 * fewest ranks of the line.  Several runs of it count by their mean.  A step over all rows
 * cannot be compared with a batch, so then the speed-up is that of the whole training.
 * The first step takes many times as long as others, so a run of a few has no speed. */

#include "run/config/micro_batches.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"
#include "train/trainer.h"

#include <math.h>
#include <string.h>

enum { STEPS_LEAST = 10 };

/* What does not change how long a step takes may differ within a line. */
#define FREE_OPTIONS                                                                            \
    "hosts ranks ranks-per-host rate rate_scaling rate_reference schedule epochs steps warmup " \
    "validate patience validate_every census replica_every resync start"

typedef struct line {
    report_set runs, base;
    const char *name, *legend;
} line;

typedef struct scaling {
    const report_page *page;
    /* Of each run; its speed is in samples a second, or NAN. */
    double ranks[REPORT_RUNS_MOST], samples[REPORT_RUNS_MOST], speed[REPORT_RUNS_MOST];
    report_set timed, listed; /* the runs that have a speed, and those in a line */
    line lines[REPORT_RUNS_MOST];
    size_t count;
} scaling;

/* ---- a run's speed ---- */

/* Without a rule a step has all rows, whose number does not matter. */
static double samples_of(const report_run *r)
{
    resumed_batch stored = {0};

    if (!tally_trainer_spec_has(report_run_option(r, "trainer"), TALLY_STEPS_BY_RULE))
        return 1;
    tally_micro_batches_read(&stored, r->manifest);
    return (double)stored.global;
}

static void measure(scaling *s, size_t k)
{
    const report_run *r = &s->page->runs[k];
    const double seconds = report_run_per_step(r, "train/seconds");

    s->ranks[k] = report_given_ranks(r);
    s->samples[k] = samples_of(r);
    s->speed[k] = s->samples[k] / seconds;
    if (report_run_steps(r) >= STEPS_LEAST && seconds > 0 && s->speed[k] > 0)
        s->timed |= report_only(k);
}

/* ---- lines ---- */

/* The timed runs that have the model, data, clock and machine of run k. */
static report_set comparable_to(const scaling *s, size_t k)
{
    static const char *const facts[] = {"precision", "machine", "layout"};
    const report_run *a = &s->page->runs[k];
    report_set runs = s->timed;

    for (size_t i = 0; i < s->page->count; i++) {
        const report_run *b = &s->page->runs[i];
        bool agrees =
            report_given_agrees(a, b, "comm") &&
            report_given_agrees(a, b, "comm.clock") &&
            report_given_agrees(a, b, "threads") &&
            strcmp(report_run_option(a, "data"), report_run_option(b, "data")) == 0;

        for (size_t f = 0; f < sizeof facts / sizeof *facts; f++)
            agrees &= json_object_get(a->manifest, facts[f]) == NULL ||
                      json_equal(json_object_get(a->manifest, facts[f]),
                                 json_object_get(b->manifest, facts[f]));
        if (!agrees) runs &= ~report_only(i);
    }
    return runs;
}

/* Those of the runs whose value equals that of run k. */
static report_set with_value_of(report_set runs, const double *values, size_t k)
{
    for (report_set rest = runs; rest; rest &= rest - 1)
        if (fabs(values[report_first(rest)] - values[k]) > 0.5)
            runs &= ~report_only(report_first(rest));
    return runs;
}

static size_t with_fewest_ranks(const scaling *s, report_set runs)
{
    size_t best = report_first(runs);

    for (; runs; runs &= runs - 1)
        if (s->ranks[report_first(runs)] < s->ranks[best]) best = report_first(runs);
    return best;
}

/* The line's own baseline, or else the first series that is one; 0 if there is none. */
static report_set find_baseline(const scaling *s, report_set runs,
                                report_set comparable)
{
    report_set all = 0;

    for (size_t k = 0; k < s->page->count; k++)
        if (report_is_baseline(s->page, k)) all |= report_only(k) & comparable;
    return all & runs ? all & runs : all ? all & s->page->series[report_first(all)] : 0;
}

/* The same given batch size comes first, then the same samples per step (strong scaling), and then runs
 * that only have a baseline to compare with. */
typedef enum pass { SAME_BATCH, SAME_SAMPLES, BASELINE_ONLY, PASSES } pass;

static void add_line(scaling *s, size_t k, pass by)
{
    const report_set comparable = comparable_to(s, k);
    report_set runs = comparable & report_runs_like(s->page, k,
                                                    by == SAME_SAMPLES ? FREE_OPTIONS
                                                        " batch accumulate"
                                                                       : FREE_OPTIONS);

    if (by == SAME_SAMPLES) runs = with_value_of(runs, s->samples, k);
    const report_set fewest = with_value_of(runs, s->ranks, with_fewest_ranks(s, runs)),
                     baseline = find_baseline(s, runs, comparable);

    if (runs == fewest && !(by == BASELINE_ONLY && baseline)) return;
    s->lines[s->count++] = (line){runs, baseline ? baseline : fewest};
    s->listed |= runs;
}

static void find_lines(scaling *s, const report_page *page)
{
    *s = (scaling){.page = page};
    for (size_t k = 0; k < page->count; k++)
        measure(s, k);
    for (pass by = 0; by < PASSES; by++)
        for (size_t k = 0; k < page->count; k++)
            if (s->timed & ~s->listed & report_only(k) && !report_is_one_host(page, k))
                add_line(s, k, by);
    for (size_t i = 0; i < s->count; i++) {
        const report_set base = s->lines[i].base;

        if (base & ~s->listed) s->lines[s->count++] = (line){base, base};
        s->listed |= base;
    }
}

/* By how their ranks agree; where that is taken, by the options that differ, or by a run. */
static void name_line(report_page *page, scaling *s, size_t i)
{
    line *of = &s->lines[i];
    const size_t k = report_typical(page, of->runs);
    const char *name =
        report_is_one_host(page, k) ? "one host" : report_method(page, &page->runs[k]);
    const bool is_strong = s->samples[k] > 1 &&
                           with_value_of(of->runs, s->samples, k) == of->runs &&
                           with_value_of(of->runs, s->ranks, k) != of->runs;
    const char *words =
        page->are_related
            ? report_words_of(page, k, is_strong ? FREE_OPTIONS " batch" : FREE_OPTIONS)
            : "";

    for (size_t other = 0; other < i; other++)
        if (strncmp(s->lines[other].name, name, strlen(name)) == 0)
            name = *words && name != words ? words : page->label[k];
    of->name = report_format(page, "%s%s", name, is_strong ? " (strong)" : "");
    of->legend = *words ? words : of->name;
}

/* The speed-up of run k in a line, or its efficiency. */
static double speedup_of(const scaling *s, const line *of, size_t k, bool efficiency)
{
    const report_run *runs = s->page->runs;
    const size_t first = report_first(of->base);
    const bool by_time = (s->samples[k] > 1) != (s->samples[first] > 1);
    double sum = 0;

    for (report_set rest = of->base; rest; rest &= rest - 1)
        sum += by_time ? 1 / report_run_last(&runs[report_first(rest)], "train/seconds")
                       : s->speed[report_first(rest)];
    return (by_time ? 1 / report_run_last(&runs[k], "train/seconds") : s->speed[k]) /
           (sum / __builtin_popcountll(of->base)) *
           (efficiency ? s->ranks[first] / s->ranks[k] : 1);
}

bool report_has_scaling(const report_page *p)
{
    scaling s;

    find_lines(&s, p);
    return s.count > 0;
}

/* ---- plots ---- */

static plot_chart chart_of(report_page *page, bool efficiency)
{
    const char *name = efficiency ? "efficiency" : "speedup";
    plot_chart c = {.name_column = "series"};

    c.caption.name = name;
    c.caption.title = efficiency ? "Efficiency against ranks" : "Speedup against ranks";
    c.caption.note = report_format(
        page, "Throughput relative to one host, or else to the fewest ranks, by %s.",
        report_time_label(page, "training time"));
    c.x = (plot_axis){"ranks", "ranks", PLOT_COUNT, .is_logarithmic = true};
    c.y = (plot_axis){name, name, efficiency ? PLOT_SHARE : PLOT_NUMBER,
                      .is_logarithmic = !efficiency, .includes_zero = true};
    return c;
}

static tally_status draw(report_page *page, const scaling *s, bool efficiency)
{
    double y[REPORT_RUNS_MOST], ends[2] = {(double)INFINITY, 0};
    plot_series lines[REPORT_RUNS_MOST + 1];
    plot_style styles[REPORT_RUNS_MOST];
    report_set sets[REPORT_RUNS_MOST];
    plot_chart c = chart_of(page, efficiency);

    for (size_t i = 0; i < s->count; i++)
        sets[i] = s->lines[i].runs;
    report_choose_styles(page, sets, s->count, styles);
    for (size_t i = 0; i < s->count; i++) {
        const line *of = &s->lines[i];

        for (size_t k = 0; k < page->count; k++) {
            y[k] = speedup_of(s, of, k, efficiency);
            if (!((of->runs | of->base) & report_only(k))) continue;
            ends[0] = fmin(ends[0], s->ranks[k]);
            ends[1] = fmax(ends[1], s->ranks[k]);
        }
        lines[i] = (plot_series){of->name, of->legend, .style = styles[i]};
        lines[i].style.stroke = PLOT_LINE_POINTS;
        report_summarize(page, of->runs, s->ranks, s->ranks, y, &lines[i]);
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

static void write_run(report_sheet *to, const scaling *s, const line *of, size_t k)
{
    const report_run *r = &s->page->runs[k];
    const double on_node_0 = report_run_number(r, "ranks_on_node_0");

    sheet_words(to, s->page->label[k]);
    sheet_words(to, of->name);
    sheet_number(to, s->ranks[k]);
    sheet_number_if(to, on_node_0 > 0, ceil(s->ranks[k] / on_node_0));
    sheet_number_if(to, s->samples[k] > 1, s->samples[k]);
    sheet_number(to, 1000 * s->samples[k] / s->speed[k]);
    sheet_number_if(to, s->samples[k] > 1, s->speed[k]);
    sheet_number(to, speedup_of(s, of, k, false));
    sheet_percent(to, speedup_of(s, of, k, true));
}

static void write_table(report_page *p, const scaling *s)
{
    static const char *const heads[] = {"run",        "series",        "#ranks",
                                        "#nodes",     "#samples/step", "#mean ms/step",
                                        "#samples/s", "#speedup",      "#efficiency"};

    sheet_table_begin(&p->sheet, false, "Throughput by number of ranks",
                      sizeof heads / sizeof *heads, heads);
    for (const line *of = s->lines; of < s->lines + s->count; of++)
        for (report_set rest = of->runs; rest;) {
            const size_t k = with_fewest_ranks(s, rest);

            write_run(&p->sheet, s, of, k);
            rest &= ~report_only(k);
        }
    sheet_table_end(&p->sheet);
}

tally_status report_write_scaling(report_page *p)
{
    scaling s;

    find_lines(&s, p);
    for (size_t i = 0; i < s.count; i++)
        name_line(p, &s, i);
    sheet_say(
        &p->sheet,
        "Speedup is throughput relative to the run on one host with an ordinary "
        "optimizer, or else to the fewest ranks. Between a full-batch method and "
        "that run, it is the ratio of the training times. Efficiency is speedup "
        "divided by the ideal speedup, the dashed line. Strong marks a fixed global "
        "batch size. %s%s",
        report_omitted(p, report_all(p) & ~s.timed,
                       report_format(p, "fewer than %d timed steps", STEPS_LEAST)),
        report_omitted(p, s.timed & ~s.listed, "no comparable run on other ranks"));
    TALLY_TRY(draw_both(p, &s));
    write_table(p, &s);
    return TALLY_OK;
}
