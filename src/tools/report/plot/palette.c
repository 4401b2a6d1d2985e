/* palette.c — the colors of all plots.  Each has a contrast of 3:1 to its background (WCAG 2.1, 1.4.11). */

#include "tools/report/plot/palette.h"

#include <stdlib.h>
#include <string.h>

/* Light and dark. */
static const char *const colors[PLOT_COLORS][2] = {
    [PLOT_ALLREDUCE] = {"#0a62b5", "#62b0ff"},
    [PLOT_VOTE] = {"#d55e00", "#ff9857"},
    [PLOT_ASYNC] = {"#0b8a55", "#46d39a"},
    [PLOT_ADMM] = {"#8d3fa8", "#d59bf0"},
    [PLOT_POWERSGD] = {"#a68a00", "#e3d04b"},
    [PLOT_SPARSELOCO] = {"#e0457b", "#ff86ae"},
    [PLOT_LOCAL_STEPS] = {"#6e3b12", "#c08f66"},
    [PLOT_LAYERWISE] = {"#22262b", "#f0f0f0"},
    [PLOT_COMPRESSED] = {"#159fc2", "#6fe6f0"},
    [PLOT_ONE_HOST] = {"#7f8790", "#a4acb5"},
    [PLOT_PART] = {"#42576f", "#90a6bf"},
    {"#9a86cf", "#b9a2ea"},
    {"#a8321f", "#ff7f6b"},
    {"#bd8a2c", "#e9bf5e"},
    {"#96407f", "#e79cd2"},
    {"#3d9aa3", "#5cc8de"},
    {"#4d6b1f", "#a3c76b"},
    {"#8b929c", "#7d8793"},
    [PLOT_NEUTRAL] = {"#666d76", "#b9bfc6"},
};

void plot_palette_declare(tally_strbuf *css, bool is_dark)
{
    for (int i = 0; i < PLOT_COLORS; i++)
        report_add(css, " --c%d: %s;", i, colors[i][is_dark]);
    report_add(css, "\n");
}

const char *plot_palette_find(const char *variable)
{
    if (variable[0] == 'c') return colors[strtoul(variable + 1, NULL, 10)][0];
    if (strncmp(variable, "axis", 4) == 0) return "#666d76";
    if (strncmp(variable, "grid", 4) == 0) return "#e4e8ec";
    return strncmp(variable, "ink", 3) == 0 ? "#000000" : "#ffffff";
}
