/* stability.c — the linear stability of SGD at the current weights.
 *
 *     gradient descent   rate a <= 2                a: largest eigenvalue of H
 *     SGD, too           rate s <= sqrt(B (N - 1) / (N - B))
 *                        s^2: that of mean of H_i^2 - H^2 (non-uniformity)
 *
 * Wu, Ma and E, How SGD Selects the Global Minima in Over-parameterized Learning: A
 * Dynamical Stability Perspective, 2018; B of N samples per step.  Reported as rate a /
 * 2 and rate s / sqrt(...): above 1 plain SGD leaves a minimum.  Momentum beta moves
 * the first bound to 2 (1 + beta).  Cost: `steps` Hessian-vector products; for s, 10
 * times two products with each of `samples` samples. */

#include "kernels/linalg/solver.h"
#include "train/research/probe/lanczos.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>
#include <string.h>

typedef struct stability {
    tally_probe_terms terms; /* must be first */
    uint64_t steps, samples;
} stability;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, stability, steps, "30", "[2, 1000]",
                 "Lanczos steps for the largest eigenvalue"),
    TALLY_OPTION(COUNT, stability, samples, "32", "[0, 1e6]",
                 "number of per-sample Hessians compared; 0: none"),
    TALLY_END,
};

enum { SPREAD_STEPS = 10 };

/* mean of H_i^2 - H^2 over the first `count` samples, distributed over the ranks. */
typedef struct spread {
    tally_surface *s;
    size_t count;
    tally_real *mean, *scratch, *twice; /* H v; two vectors */
} spread;

static tally_status times(void *context, const tally_real *v, tally_real *product)
{
    const spread *x = context;
    tally_surface *s = x->s;
    size_t n = s->f->layout.length;
    double weight = 1 / (double)x->count;
    tally_span mine = tally_shard(x->count, s->comm->rank, s->comm->size);

    memset(x->mean, 0, n * sizeof *v);
    memset(product, 0, n * sizeof *v);
    for (size_t i = mine.first; i < mine.first + mine.count; i++) {
        tally_samples one = tally_surface_part(s, i, 1);

        TALLY_TRY(tally_hessian_product(s->f, s->w, one, v, x->scratch));
        tally_linear_add(n, weight, x->scratch, x->mean);
        TALLY_TRY(tally_hessian_product(s->f, s->w, one, x->scratch, x->twice));
        tally_linear_add(n, weight, x->twice, product);
    }
    TALLY_TRY(tally_surface_add(s, x->mean));
    tally_samples all = tally_surface_part(s, mine.first, mine.count);
    all.weight = weight;
    TALLY_TRY(tally_hessian_product(s->f, s->w, all, x->mean, x->scratch));
    tally_linear_add(n, -1, x->scratch, product);
    return tally_surface_add(s, product);
}

static tally_status largest(tally_surface *s, probe_matrix a, const tally_real *start,
                            size_t steps, double *value)
{
    PROBE_SCOPED_LANCZOS l = {0};

    TALLY_TRY(probe_lanczos_open(&l, s, a, start, steps));
    *value = l.value[l.steps - 1];
    return TALLY_OK;
}

/* The factor by which a batch has less variance than a single sample. */
static double variance_reduction(const tally_surface *s)
{
    double rows = (double)s->f->source->train_count;

    return rows > s->batch ? s->batch * (rows - 1) / (rows - s->batch)
                           : (double)INFINITY;
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const stability *o = options_;
    size_t n = s->f->layout.length;
    double curvature = 0, square = 0;
    TALLY_SCOPED tally_real *start = NULL;

    TALLY_TRY(tally_surface_room(s, 4, &start));
    spread x = {s, o->samples < s->count ? o->samples : s->count, start + n,
                start + 2 * n, start + 3 * n};
    bool spreads = s->rows && x.count > 1 && !s->f->kept.length;

    tally_surface_signs(s, 0, start);
    TALLY_TRY(largest(s, probe_hessian(s), start, o->steps, &curvature));
    if (spreads)
        TALLY_TRY(largest(s, (probe_matrix){times, &x}, start, SPREAD_STEPS, &square));
    tally_tell(finding, "largest", curvature);
    tally_tell(finding, "descent", s->rate * curvature / 2);
    if (!spreads) return TALLY_OK;
    tally_tell(finding, "spread", sqrt(fmax(square, 0)));
    tally_tell(finding, "noise",
               s->rate * sqrt(fmax(square, 0) / variance_reduction(s)));
    return TALLY_OK;
}

const tally_probe_ops tally_probe_stability = {
    .about = {.name = "stability",
              .brief = "linear stability of SGD at the current learning rate",
              .paper = "Wu et al. 2018",
              .options = options,
              .options_size = sizeof(stability)},
    .measure = measure,
    .bends = true,
};
