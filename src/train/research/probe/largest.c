/* largest.c — the eigenvalues at both ends of the Hessian's spectrum.
 *
 *     |H v - t v| = within,  |v| = 1:   an eigenvalue lies within that distance of t
 *
 * Lanczos iteration from random signs (lanczos.c).  Power iteration would find only the
 * end farther from 0, with several times the work.  Cost: `steps` Hessian-vector
 * products. */

#include "train/research/probe/lanczos.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>

typedef struct largest {
    tally_probe_terms terms; /* must be first */
    uint64_t steps;
} largest;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, largest, steps, "30", "[2, 1000]",
                 "Lanczos steps (Hessian-vector products)"),
    TALLY_END,
};

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const largest *o = options_;
    PROBE_SCOPED_LANCZOS l = {0};
    TALLY_SCOPED tally_real *v = NULL;

    TALLY_TRY(tally_surface_room(s, 1, &v));
    tally_surface_signs(s, 0, v);
    TALLY_TRY(probe_lanczos_open(&l, s, probe_hessian(s), v, o->steps));
    size_t m = l.steps;
    tally_tell(finding, "largest", l.value[m - 1]);
    tally_tell(finding, "within",
               fmax(fabs(l.beta[m - 1] * l.vector[m * m - 1]), l.rounding));
    tally_tell(finding, "smallest", l.value[0]);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_largest = {
    .about = {.name = "largest",
              .brief = "largest and smallest eigenvalue of the Hessian",
              .paper = "Lanczos 1950",
              .options = options,
              .options_size = sizeof(largest)},
    .measure = measure,
    .bends = true,
};
