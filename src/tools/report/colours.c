/* colours.c — which color and marker a series has.
 *
 * A method, which is a line of the final results, has one color and one marker in all plots.  The first method
 * of a strategy has that strategy's color, as in every report and benchmark, and one host has its own beside
 * larger jobs.  The series of a method differ in their shade, or in color if there is no other method. */

#include "base/scalar.h"
#include "plan/request/settings.h"
#include "tools/report/page.h"

#include <string.h>

static bool is(const char *spec, const char *member)
{
    const size_t n = strcspn(spec, ":");

    return n == strlen(member) && strncmp(spec, member, n) == 0;
}

size_t report_color_of(const char *trainer, const char *mix, const char *exchange,
                       const char *codec)
{
    const bool compresses = *codec && !is(codec, "fp32");

    if (is(trainer, "server") || is(trainer, "row_server") || is(trainer, "hogwild"))
        return PLOT_ASYNC;
    if (is(trainer, "admm")) return PLOT_ADMM;
    if (is(trainer, "layerwise")) return PLOT_LAYERWISE;
    if (is(exchange, "vote")) return PLOT_VOTE;
    if (is(exchange, "powersgd")) return PLOT_POWERSGD;
    if (*mix && !is(mix, "none"))
        return is(codec, "chunk_topk") ? PLOT_SPARSELOCO : PLOT_LOCAL_STEPS;
    return compresses ? PLOT_COMPRESSED : PLOT_ALLREDUCE;
}

size_t report_color_of_strategy(const char *name)
{
    const tally_about *strategy = tally_spec_member(&tally_strategy_family, name);
    const char *options[] = {"trainer", "mix", "exchange", "codec"};

    if (!strategy || !tally_strategy_value(strategy, "trainer")) return PLOT_NEUTRAL;
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        const char *value = tally_strategy_value(strategy, options[i]);

        options[i] = value ? value : "";
    }
    return report_color_of(options[0], options[1], options[2], options[3]);
}

void report_choose_marker(plot_style *styles, size_t i)
{
    plot_style *s = &styles[i];

    for (const plot_style *earlier = styles; earlier < s; earlier++) {
        s->marker = tally_max(s->marker, earlier->marker + 1);
        if (earlier->color == s->color)
            s->shade = tally_max(s->shade, earlier->shade + 1);
    }
}

static size_t color_of_run(const report_run *r)
{
    return report_color_of(report_run_option(r, "trainer"), report_run_option(r, "mix"),
                           report_run_option(r, "exchange"),
                           report_run_option(r, "codec"));
}

bool report_is_baseline(const report_page *p, size_t k)
{
    return report_is_one_host(p, k) && color_of_run(&p->runs[k]) == PLOT_ALLREDUCE;
}

typedef struct palette {
    unsigned reserved; /* a bit for the color of each strategy in the report */
    unsigned taken[PLOT_COLORS]; /* a bit for each marker */
    unsigned markers;            /* of all colors */
} palette;

/* The wanted color if it is free, or else the least used; and a marker that is new, at least to that color. */
static plot_style take_style(palette *from, size_t color)
{
    static const size_t spare[] = {
        PLOT_SPARSELOCO, PLOT_POWERSGD, PLOT_PART + 1, PLOT_LOCAL_STEPS, PLOT_PART + 6,
        PLOT_LAYERWISE,  PLOT_ASYNC,    PLOT_VOTE,     PLOT_COMPRESSED,  PLOT_ADMM,
        PLOT_PART + 2,   PLOT_PART + 4, PLOT_PART + 5, PLOT_PART};
    size_t marker = color % PLOT_MARKERS;
    int fewest = __builtin_popcount(from->taken[color]);

    for (size_t i = 0; i < sizeof spare / sizeof *spare; i++) {
        const int uses = __builtin_popcount(from->taken[spare[i]]) +
                         (int)(from->reserved >> spare[i] & 1);

        if (uses >= fewest) continue;
        fewest = uses;
        color = spare[i];
        marker =
            (size_t)__builtin_ctz(~(from->markers | from->reserved)) % PLOT_MARKERS;
    }
    const unsigned used =
        from->markers == (1U << PLOT_MARKERS) - 1 ? from->taken[color] : from->markers;

    for (int tries = 0; tries < PLOT_MARKERS && used >> marker & 1; tries++)
        marker = (marker + 1) % PLOT_MARKERS;
    from->taken[color] |= 1U << marker;
    from->markers |= 1U << marker;
    return (plot_style){color, marker ? marker : PLOT_MARKERS};
}

static size_t color_of_line(const report_page *p, size_t i)
{
    const size_t k = p->sweep.lines[i].typical;

    return json_object_get(p->varied, "hosts") && report_is_baseline(p, k)
               ? PLOT_ONE_HOST
               : color_of_run(&p->runs[k]);
}

static void set_style(report_page *p, report_set runs, plot_style style)
{
    for (; runs; runs &= runs - 1)
        p->style[report_first(runs)] = style;
}

/* The series with the largest value is the darkest. */
static void style_series(report_page *p, palette *from, const report_line *line,
                         report_set runs)
{
    const report_sweep *s = &p->sweep;

    for (size_t shade = 0; runs; shade++) {
        size_t k = report_first(runs);
        plot_style style = line->style;

        for (report_set rest = runs; rest; rest &= rest - 1)
            if (s->x[report_first(rest)] > s->x[k]) k = report_first(rest);
        if (s->line_count == 1 && shade)
            style = take_style(from, style.color);
        else
            style.shade = shade;
        set_style(p, p->series[k], style);
        runs &= ~p->series[k];
    }
}

void report_choose_styles(report_page *p)
{
    report_sweep *s = &p->sweep;
    report_set styled = 0;
    palette from = {0};

    for (size_t i = 0; i < s->count; i++)
        from.reserved |= 1U << color_of_line(p, i);
    for (size_t i = 0; i < s->count; i++)
        s->lines[i].style = take_style(&from, color_of_line(p, i));
    if (s->count == 1 && !s->score) s->lines[0].style.marker = 0;
    for (size_t n = 0; n < s->count; n++) { /* the references may be in lines too */
        const report_line *line = &s->lines[(n + s->line_count) % s->count];

        style_series(p, &from, line, line->runs & ~styled);
        styled |= line->runs;
    }
    for (size_t i = 0; i < p->by_ranks.count; i++) {
        report_line *line = &p->by_ranks.lines[i];

        line->style = p->style[line->typical];
        for (size_t k = 0; k < s->count; k++)
            if (s->lines[k].runs == line->runs) line->style = s->lines[k].style;
    }
}
