/* scaling.c — speed-up and efficiency of runs that differ in their ranks alone.
 *
 *     speed(n)      = samples of a step / seconds of a step, on n ranks
 *     speed-up(n)   = speed(n) / speed(b)    b: the ranks of the base
 *     efficiency(n) = b speed-up(n) / n
 *
 * The lines are those of the plots against hosts, with points joined whose hyperparameters follow the hosts.
 * The base is the same model, data and attack on one host with an ordinary optimizer, or else the fewest
 * ranks.  Several runs of it count by their mean.
 * A step over all rows cannot be compared with a batch, so then the speed-up is that of the whole training.
 * The first step takes many times as long as others, so a run of a few has no speed. */

#include "plan/method/micro_batches.h"
#include "tools/report/page.h"
#include "tools/report/series/series.h"
#include "train/trainer.h"

#include <math.h>
#include <string.h>

enum { STEPS_LEAST = 10 };

/* These may differ between a line and its base. */
#define FREE_OPTIONS REPORT_FREE_OPTIONS " ranks"

typedef struct scaling {
    const report_page *page;
    /* Of each run; its speed is in samples a second, or NAN. */
    double ranks[REPORT_RUNS_MOST], samples[REPORT_RUNS_MOST], speed[REPORT_RUNS_MOST];
    report_set timed, listed; /* the runs that have a speed, and those in a line */
    report_line lines[2 * REPORT_RUNS_MOST];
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
            report_given_agrees(a, b, "comm", false) &&
            report_given_agrees(a, b, "comm.clock", false) &&
            report_given_agrees(a, b, "threads", false) &&
            report_given_agrees(a, b, REPORT_RECORDED "model", false) &&
            report_given_agrees(a, b, REPORT_RECORDED "data", false) &&
            strcmp(report_run_option(a, "data"), report_run_option(b, "data")) == 0;

        for (size_t f = 0; f < sizeof facts / sizeof *facts; f++)
            agrees &= json_object_get(a->manifest, facts[f]) == NULL ||
                      json_equal(json_object_get(a->manifest, facts[f]),
                                 json_object_get(b->manifest, facts[f]));
        if (!agrees) runs &= ~report_only(i);
    }
    return runs;
}

static size_t with_fewest_ranks(const scaling *s, report_set runs)
{
    size_t best = report_first(runs);

    for (; runs; runs &= runs - 1)
        if (s->ranks[report_first(runs)] < s->ranks[best]) best = report_first(runs);
    return best;
}

/* The base of a line that begins with run k.  One host comes first, then the same attack, an ordinary
 * optimizer, the fewest ranks, and the most similar options. */
static report_set find_base(const scaling *s, size_t k)
{
    const report_page *p = s->page;
    const report_set comparable = comparable_to(s, k);
    double lowest = (double)INFINITY;
    size_t best = k;

    for (report_set rest = comparable; rest; rest &= rest - 1) {
        const size_t i = report_first(rest);
        const bool has_other_attack =
            strcmp(report_attack(&p->runs[i]), report_attack(&p->runs[k])) != 0;
        const bool is_baseline = report_is_baseline(p, i) &&
                                 !(has_other_attack && *report_attack(&p->runs[i]));
        const bool is_strong = fabs(s->samples[i] - s->samples[k]) < 0.5;
        const double cost = 1e15 * !report_is_one_host(p, i) + 1e14 * has_other_attack +
                            1e13 * !is_baseline + 1e3 * s->ranks[i] +
                            (double)report_count_differences(p, i, k, "", true);

        if (cost < lowest &&
            (is_baseline ||
             !report_count_differences(
                 p, i, k, is_strong ? FREE_OPTIONS " batch accumulate" : FREE_OPTIONS,
                 false))) {
            lowest = cost;
            best = i;
        }
    }
    return p->series[best] & comparable;
}

static bool exceeds_base(const scaling *s, const report_line *of)
{
    const size_t base = report_first(of->base);

    for (report_set rest = of->runs; rest; rest &= rest - 1)
        if (s->ranks[report_first(rest)] > s->ranks[base]) return true;
    return report_is_one_host(s->page, base) &&
           !report_is_one_host(s->page, of->typical);
}

/* A line is shown if it has more ranks or hosts than its base, or if it is the base of another. */
static void find_lines(scaling *s, const report_page *page)
{
    const report_sweep *all = &page->by_ranks;
    report_set bases = 0;

    *s = (scaling){.page = page};
    for (size_t k = 0; k < page->count; k++)
        measure(s, k);
    for (size_t i = 0; i < 2 * all->count; i++) {
        report_line of = all->lines[i % all->count];

        of.runs &= comparable_to(s, of.typical);
        if (!of.runs) continue;
        of.base = find_base(s, with_fewest_ranks(s, of.runs));
        if (i < all->count ? !exceeds_base(s, &of) : !(of.runs & bases & ~s->listed))
            continue;
        s->lines[s->count++] = of;
        s->listed |= of.runs;
        bases |= of.base;
    }
}

/* The speed-up of run k in a line, or its efficiency. */
static double speedup_of(const scaling *s, const report_line *of, size_t k,
                         bool efficiency)
{
    const report_run *runs = s->page->runs;
    const size_t first = report_first(of->base);
    const bool by_time = (s->samples[k] > 1) != (s->samples[first] > 1);
    double sum = 0;

    for (report_set rest = of->base; rest; rest &= rest - 1)
        sum += by_time ? 1 / report_run_last(&runs[report_first(rest)], "train/seconds")
                       : s->speed[report_first(rest)];
    return (by_time ? 1 / report_run_last(&runs[k], "train/seconds") : s->speed[k]) /
           (sum / report_count(of->base)) *
           (efficiency ? s->ranks[first] / s->ranks[k] : 1);
}

/* ---- plots ---- */

static plot_chart chart_of(report_page *page, const scaling *s, bool efficiency)
{
    const char *name = efficiency ? "efficiency" : "speedup", *unit = "hosts";
    plot_chart c = {.name_column = "series"};
    plot_series ranks = {0};

    for (size_t k = 0; k < page->count; k++)
        if (strcmp(report_run_key(&page->runs[k], "comm.node"), "1") != 0)
            unit = "ranks";
    report_summarize(page, s->listed, s->ranks, s->ranks, s->ranks, &ranks);
    c.caption.name = name;
    c.caption.title = report_format(page, "%s against %s",
                                    efficiency ? "Efficiency" : "Speedup", unit);
    c.caption.note = "Throughput relative to one host, or else to the fewest ranks.";
    c.x = (plot_axis){unit,
                      "ranks",
                      PLOT_COUNT,
                      .is_logarithmic = true,
                      .tick_count = ranks.count,
                      .ticks = ranks.x};
    c.y = (plot_axis){report_time_label(page, name), name,
                      efficiency ? PLOT_SHARE : PLOT_NUMBER,
                      .is_logarithmic = !efficiency, .includes_zero = true};
    return c;
}

static tally_status draw(report_page *page, const scaling *s, bool efficiency)
{
    double y[REPORT_RUNS_MOST];
    plot_series lines[2 * REPORT_RUNS_MOST + 1];
    plot_chart c = chart_of(page, s, efficiency);

    for (size_t i = 0; i < s->count; i++) {
        const report_line *of = &s->lines[i];

        for (size_t k = 0; k < page->count; k++)
            y[k] = speedup_of(s, of, k, efficiency);
        lines[i] = (plot_series){of->name, of->name, .style = of->style};
        lines[i].style.stroke = PLOT_LINE_POINTS;
        report_summarize(page, of->runs, s->ranks, s->ranks, y, &lines[i]);
    }
    TALLY_TRY(tally_arena_check(&page->memory, "the speedups"));
    const double ends[] = {c.x.ticks[0], c.x.ticks[c.x.tick_count - 1]};
    const double ideal[] = {1, efficiency ? 1 : ends[1] / ends[0]};

    lines[s->count] = plot_guide("ideal", ends, ideal);
    c.series = lines;
    c.count = s->count + 1;
    return report_draw_chart(page, &c);
}

/* ---- the table ---- */

static void write_run(report_sheet *to, const scaling *s, const report_line *of,
                      size_t k)
{
    const report_run *r = &s->page->runs[k];
    const double on_node_0 = report_run_number(r, "ranks_on_node_0");

    sheet_words(to, s->page->name[k]);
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
                                        "#hosts",     "#samples/step", "#mean ms/step",
                                        "#samples/s", "#speedup",      "#efficiency"};

    sheet_table_begin(&p->sheet, false, "Throughput by number of ranks",
                      sizeof heads / sizeof *heads, heads);
    for (const report_line *of = s->lines; of < s->lines + s->count; of++)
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
    if (!s.count) return TALLY_OK;
    sheet_say(
        &p->sheet,
        "Speedup is throughput relative to the run on one host with an ordinary "
        "optimizer, or else to the fewest ranks. Between a full-batch method and "
        "that run, it is the ratio of the training times. Efficiency is speedup "
        "divided by the ideal speedup, the dashed line. %s%s",
        report_omitted(p, report_all(p) & ~s.timed,
                       report_format(p, "fewer than %d timed steps", STEPS_LEAST)),
        report_omitted(p, s.timed & ~s.listed, "no comparable run on other ranks"));
    TALLY_TRY(draw(p, &s, false));
    TALLY_TRY(draw(p, &s, true));
    write_table(p, &s);
    return TALLY_OK;
}
