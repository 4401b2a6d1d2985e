/* condition.c — the conditioning of the Hessian, without and with a diagonal
 * preconditioner.
 *
 *     plain     |t|max / mean |t|,  t: eigenvalues of H
 *     scaled    the same of P^(1/2) H P^(1/2),  P = diag(1 / (sqrt(s) + epsilon))
 *     s         mean over parts of g_p^2, of each weight: what RMSprop and Adam track
 *
 * A network's smallest eigenvalue is about 0, so |t|max / |t|min is uninformative.
 * Dividing by the mean, from the Lanczos weights, gives a comparable lower bound.
 * Cost: 2 `steps` Hessian-vector products and one gradient pass over the samples. */

#include "train/research/probe/lanczos.h"
#include "train/research/probe/parts.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>

typedef struct condition {
    tally_probe_terms terms; /* must be first */
    uint64_t steps, part;
    double epsilon;
} condition;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, condition, steps, "30", "[2, 1000]",
                 "Lanczos steps for each of the two matrices"),
    TALLY_OPTION(COUNT, condition, part, "10", "[1, 1e6]",
                 "samples per mini-batch gradient in Adam's second moment"),
    TALLY_OPTION(REAL, condition, epsilon, "1e-8", "(0, inf)",
                 "added to the denominator of Adam's preconditioner"),
    TALLY_END,
};

/* P^(1/2) H P^(1/2) */
typedef struct scaled {
    tally_surface *s;
    tally_real *root; /* P^(1/2); sums of squares until prepare ends */
    tally_real *scratch;
} scaled;

static void accumulate(void *context, const tally_real *g)
{
    const scaled *x = context;

    for (size_t i = 0; i < x->s->f->layout.length; i++)
        x->root[i] += g[i] * g[i];
}

static tally_status times(void *context, const tally_real *v, tally_real *product)
{
    const scaled *x = context;
    size_t n = x->s->f->layout.length;

    for (size_t i = 0; i < n; i++)
        x->scratch[i] = x->root[i] * v[i];
    TALLY_TRY(tally_surface_curve(x->s, x->scratch, product));
    for (size_t i = 0; i < n; i++)
        product[i] *= x->root[i];
    return TALLY_OK;
}

static tally_status prepare(const condition *o, scaled *x)
{
    size_t n = x->s->f->layout.length;
    double parts = (double)probe_parts(x->s, o->part);

    TALLY_TRY(probe_parts_visit(x->s, o->part, accumulate, x));
    TALLY_TRY(tally_surface_add(x->s, x->root));
    for (size_t i = 0; i < n; i++)
        x->root[i] =
            (tally_real)(1 / sqrt(sqrt((double)x->root[i] / parts) + o->epsilon));
    return TALLY_OK;
}

static tally_status spectral_ratio(tally_surface *s, probe_matrix a,
                                   const tally_real *start, size_t steps, double *ratio)
{
    double most = 0, mean = 0;
    PROBE_SCOPED_LANCZOS l = {0};

    TALLY_TRY(probe_lanczos_open(&l, s, a, start, steps));
    for (size_t i = 0; i < l.steps; i++) {
        most = fmax(most, fabs(l.value[i]));
        mean += l.weight[i] * fabs(l.value[i]);
    }
    *ratio = most / mean;
    return TALLY_OK;
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const condition *o = options_;
    size_t n = s->f->layout.length;
    double plain = 0, after = 0;
    TALLY_SCOPED tally_real *start = NULL;

    TALLY_TRY(tally_surface_room(s, 3, &start));
    scaled x = {s, start + n, start + 2 * n};
    tally_surface_signs(s, 0, start);
    TALLY_TRY(spectral_ratio(s, probe_hessian(s), start, o->steps, &plain));
    TALLY_TRY(prepare(o, &x));
    TALLY_TRY(spectral_ratio(s, (probe_matrix){times, &x}, start, o->steps, &after));
    tally_tell(finding, "plain", plain);
    tally_tell(finding, "scaled", after);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_condition = {
    .about = {.name = "condition",
              .brief = "condition number of the Hessian, without and with Adam's "
                       "preconditioner", //
              .paper = "",
              .options = options,
              .options_size = sizeof(condition)},
    .measure = measure,
    .bends = true,
};
