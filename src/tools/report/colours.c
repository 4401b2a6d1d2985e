/* colours.c — which colour a run has.
 *
 * Up to eight runs have one each.  More are coloured by what tells them apart: how
 * ranks agree, or else the first option of two to eight values. */

#include "base/aliases.h"
#include "tools/report/page.h"
#include "tools/report/plot.h"

#include <string.h>

/* How ranks agree (option is NULL), or an option's text. */
static const char *feature_of(report_page *p, const report_run *r, const char *option)
{
    char label[TALLY_LABEL_MOST];

    if (!option) return report_method(p, r);
    return report_format(p, "%s %s", tally_flag_label(option, label),
                         report_shown(p, option, report_run_option(r, option)));
}

/* False: it has one value alone, or too many. */
static bool group_by(report_page *p, const char *option)
{
    p->groups = 0;
    for (size_t k = 0; k < p->count; k++) {
        const char *feature = feature_of(p, &p->runs[k], option);
        size_t g = 0;

        while (g < p->groups && strcmp(p->group[g], feature) != 0)
            g++;
        if (g == PLOT_RUNS) return false;
        if (g == p->groups) p->group[p->groups++] = feature;
        p->colour[k] = PLOT_RUN + g;
    }
    return p->groups > 1;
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
    if (p->count > PLOT_RUNS && (group_by(p, NULL) || group_by_option(p))) return;
    p->groups = 0;
    for (size_t k = 0; k < p->count; k++)
        p->colour[k] = PLOT_RUN + k % PLOT_RUNS;
}

void report_write_colours(report_page *p)
{
    const char *names[PLOT_RUNS];
    size_t colours[PLOT_RUNS];

    if (p->sheet.style != REPORT_HTML || p->count <= PLOT_RUNS) return;
    sheet_say(&p->sheet, "%s  Point at a line to see which run it is.",
              p->groups ? "Runs of one color share the setting shown in the legend."
                        : "Colors repeat after eight runs.");
    for (size_t g = 0; g < p->groups; g++) {
        names[g] = report_shorten(p, p->group[g], 40);
        colours[g] = PLOT_RUN + g;
    }
    if (p->groups) sheet_legend(&p->sheet, p->groups, colours, names);
}

void report_write_legend(report_page *p, const char *entries)
{
    const char *names[REPORT_RUNS_MOST];
    size_t colours[REPORT_RUNS_MOST], count = 0;

    for (size_t k = 0; k < p->count; k++) {
        if (!report_run_has_entries(&p->runs[k], entries)) continue;
        names[count] = p->label[k];
        colours[count++] = p->colour[k];
    }
    sheet_legend(&p->sheet, count, colours, names);
}
