/* colours.c — which color and marker a series has.
 *
 * The color is that of its strategy, in every report and benchmark, and one host has its own beside
 * larger jobs.  Series of a single strategy differ in color instead.  Each has its own marker. */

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

size_t report_color_of_run(const report_run *r)
{
    return report_color_of(report_run_option(r, "trainer"), report_run_option(r, "mix"),
                           report_run_option(r, "exchange"),
                           report_run_option(r, "codec"));
}

void report_choose_styles(const report_page *p, report_line *lines, size_t count)
{
    const bool varies_hosts = json_object_get(p->varied, "hosts") != NULL;
    static const size_t variants[] = {5, 1, 6, 4,
                                      0, 2, 3}; /* the most distinct first */
    plot_style styles[2 * REPORT_RUNS_MOST];
    unsigned colors = 0;

    for (size_t i = 0; i < count; i++) {
        const size_t k = lines[i].typical;
        const bool is_one_host = varies_hosts && report_is_one_host(p, k);

        styles[i] = (plot_style){is_one_host ? PLOT_ONE_HOST
                                             : report_color_of_run(&p->runs[k])};
        if (!is_one_host) colors |= 1U << styles[i].color;
    }
    for (size_t i = 0, n = 0; i < count; i++) {
        if (colors == 1U << styles[i].color && n++)
            styles[i].color = PLOT_PART + variants[(n - 2) % 7];
        report_choose_marker(styles, i);
        lines[i].style = styles[i];
    }
}
