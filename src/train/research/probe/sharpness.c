/* sharpness.c — how far the loss rises in a small box around the weights.
 *
 *     100 (max over z in C of f(w + z) - f(w)) / (1 + f(w))
 *     C: |z_i| <= epsilon (|w_i| + 1)
 *
 * Keskar et al., On Large-Batch Training for Deep Learning, 2016, arXiv:1609.04836,
 * definition 2.1 with A = I.  The maximum is only approximated, so the figure is a
 * lower bound.  They take 10 iterations of L-BFGS-B; here each step goes to the corner
 * of the box that the gradient points to (Frank and Wolfe's method for a maximum), and
 * the highest loss seen counts.  Rescaling layers changes it, though not the network's
 * function.  Cost: steps + 1 gradients. */

#include "train/research/probe/probe.h"

#include <math.h>

typedef struct sharpness {
    tally_probe_terms terms; /* must be first */
    double epsilon;
    uint64_t steps;
} sharpness;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(REAL, sharpness, epsilon, "1e-3", "(0, 1]",
                 "half-width of the box, relative to |w| + 1"),
    TALLY_OPTION(COUNT, sharpness, steps, "10", "[1, 1000]",
                 "number of box corners evaluated"),
    TALLY_END,
};

static void go_to_corner(const tally_surface *s, double epsilon, const tally_real *g,
                         tally_real *at)
{
    for (size_t i = 0; i < s->f->layout.length; i++) {
        double w = (double)s->w[i], reach = epsilon * (fabs(w) + 1);

        at[i] = (tally_real)(w + copysign(reach, (double)g[i]));
    }
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const sharpness *o = options_;
    double here, loss;
    TALLY_SCOPED tally_real *at = NULL;

    TALLY_TRY(tally_surface_room(s, 2, &at));
    tally_real *g = at + s->f->layout.length;
    TALLY_TRY(tally_surface_slope(s, s->w, g, &here));
    double highest = here;
    for (uint64_t k = 0; k < o->steps; k++) {
        go_to_corner(s, o->epsilon, g, at);
        TALLY_TRY(tally_surface_slope(s, at, g, &loss));
        if (loss > highest) highest = loss;
    }
    tally_tell(finding, "lower_bound", 100 * (highest - here) / (1 + here));
    tally_tell(finding, "loss", here);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_sharpness = {
    .about = {.name = "sharpness",
              .brief = "a lower bound on the loss increase within a small box",
              .paper = "Keskar et al. 2016, arXiv:1609.04836",
              .options = options,
              .options_size = sizeof(sharpness)},
    .measure = measure,
};
