/* smoothness.c — the change of the gradient along the gradient direction.
 *
 *     change   max over r of |grad f(w - r g) - g| / (r |g|),  g = grad f(w)
 *     spread   largest minus smallest f(w - r g)
 *     r        `points` rates up to `reach`
 *
 * Santurkar et al., How Does Batch Normalization Help Optimization?, 2018,
 * arXiv:1805.11604: a small change permits large steps.  Cost: points + 1 gradients. */

#include "kernels/vector/dot.h"
#include "train/research/probe/probe.h"

#include <math.h>

typedef struct smoothness {
    tally_probe_terms terms; /* must be first */
    double reach;
    uint64_t points;
} smoothness;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(REAL, smoothness, reach, "0.1", "(0, inf)",
                 "longest step, as a learning rate of plain gradient descent"),
    TALLY_OPTION(COUNT, smoothness, points, "8", "[1, 1000]",
                 "number of step lengths evaluated"),
    TALLY_END,
};

enum { COLUMNS = 2 };

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const smoothness *o = options_;
    size_t n = s->f->layout.length;
    double loss, change = 0, least, most;
    TALLY_SCOPED tally_real *g = NULL;

    TALLY_TRY(tally_agree(
        s->comm, probe_table_open(finding, o->points, "rate", "change", NULL)));
    TALLY_TRY(tally_surface_room(s, 3, &g));
    tally_real *at = g + n, *there = at + n; /* a trial point and its gradient */

    TALLY_TRY(tally_surface_slope(s, s->w, g, &loss));
    double length = sqrt(tally_dot(g, g, n));
    least = most = loss;
    for (uint64_t k = 0; k < o->points; k++) {
        double rate = o->reach * (double)(k + 1) / (double)o->points;
        double *cell = finding->cells + k * COLUMNS;

        for (size_t i = 0; i < n; i++)
            at[i] = s->w[i] - (tally_real)rate * g[i];
        TALLY_TRY(tally_surface_slope(s, at, there, &loss));
        for (size_t i = 0; i < n; i++)
            there[i] -= g[i];
        cell[0] = rate;
        cell[1] = sqrt(tally_dot(there, there, n)) / (rate * length);
        change = fmax(change, cell[1]);
        least = fmin(least, loss);
        most = fmax(most, loss);
    }
    tally_tell(finding, "change", change);
    tally_tell(finding, "spread", most - least);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_smoothness = {
    .about = {.name = "smoothness",
              .brief = "change of the gradient along the gradient direction",
              .paper = "Santurkar et al. 2018, arXiv:1805.11604",
              .options = options,
              .options_size = sizeof(smoothness)},
    .measure = measure,
};
