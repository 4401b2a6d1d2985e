/* colours.c — which color and marker a run has.
 *
 * The color is that of its strategy, in every report and benchmark.  Each run has its own
 * marker.  More than eight runs share them by what tells them apart: how ranks agree, or
 * else the first option of two to eight values. */

#include "base/aliases.h"
#include "base/scalar.h"
#include "run/config/precedence.h"
#include "tools/report/annotations.h"
#include "tools/report/page.h"

#include <string.h>

enum { NAMED_MOST = 8 };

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

/* How ranks agree (option is NULL), or an option's text. */
static const char *feature_of(report_page *p, const report_run *r, const char *option)
{
    char label[TALLY_LABEL_MOST];

    if (!option) return report_method(p, r);
    return report_format(p, "%s %s", tally_flag_label(option, label),
                         report_shown(p, option, report_run_option(r, option)));
}

/* The first run with the legend of run k. */
static size_t first_of(const report_page *p, size_t k)
{
    size_t first = 0;

    while (strcmp(p->legend[first], p->legend[k]) != 0)
        first++;
    return first;
}

/* False: it has one value alone, or too many, or runs of two colors would share an entry. */
static bool group_by(report_page *p, const char *option)
{
    size_t groups = 0;

    for (size_t k = 0; k < p->count; k++) {
        p->legend[k] = report_with_used_ranks(p, k, feature_of(p, &p->runs[k], option));
        groups += first_of(p, k) == k;
        if (p->style[first_of(p, k)].color != p->style[k].color) return false;
    }
    return groups > 1 && groups <= NAMED_MOST;
}

static bool group_by_option(report_page *p)
{
    const char *name;
    json_t *value;

    json_object_foreach(p->runs[0].options, name, value)
    {
        if (strcmp(name, "out") != 0 && strcmp(name, "seed") != 0 && group_by(p, name))
            return true;
    }
    return false;
}

void report_choose_colours(report_page *p)
{
    for (size_t k = 0; k < p->count; k++) {
        const report_run *r = &p->runs[k];

        p->style[k].color = report_color_of(
            report_run_option(r, "trainer"), report_run_option(r, "mix"),
            report_run_option(r, "exchange"), report_run_option(r, "codec"));
    }
    if (p->count <= NAMED_MOST || !(group_by(p, NULL) || group_by_option(p)))
        for (size_t k = 0; k < p->count; k++)
            p->legend[k] = report_with_used_ranks(p, k, p->name[k]);
    for (size_t k = 0; k < p->count; k++) {
        if (first_of(p, k) == k)
            report_choose_marker(p->style, k);
        else
            p->style[k] = p->style[first_of(p, k)];
    }
}
