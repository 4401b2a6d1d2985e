/* mean.c — the points of a series as the means and ranges of several values each. */

#include "tools/report/plot/series.h"

#include <math.h>

plot_mean plot_mean_open(plot_series *s, tally_arena *arena, size_t max_points)
{
    const size_t n = max_points + 1;
    double *all = tally_arena_allocate(arena, 5 * n, sizeof *all);

    if (!all) return (plot_mean){s};
    const plot_mean m = {s, all, all + n, all + 2 * n, all + 3 * n, all + 4 * n};

    s->x = m.x;
    s->y = m.y;
    s->min = m.min;
    s->max = m.max;
    s->runs = m.runs;
    return m;
}

/* A running mean, so that equal values keep their bits. */
void plot_mean_add(plot_mean *m, double x, double y)
{
    const size_t i = m->series->count;

    if (!m->x) return;
    const double n = ++m->runs[i];

    m->x[i] += (x - m->x[i]) / n;
    m->y[i] += (y - m->y[i]) / n;
    m->min[i] = n > 1 ? fmin(m->min[i], y) : y;
    m->max[i] = n > 1 ? fmax(m->max[i], y) : y;
}

void plot_mean_end_point(plot_mean *m)
{
    m->series->count += m->x && m->runs[m->series->count] > 0;
}
