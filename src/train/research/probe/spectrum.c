/* spectrum.c — the Hessian's eigenvalue density, by stochastic Lanczos quadrature.
 *
 *     density(x) = mean over k, sum over i of w_ki N(x; t_ki, s^2)
 *
 * t_ki and w_ki are the nodes and weights of Lanczos iteration from random signs v_k.
 * n times the sum over w f(t) estimates the trace of f(H), which is reported for f(t) =
 * t with its standard error.  Ghorbani, Krishnan and Xiao, An Investigation into Neural
 * Net Optimization via Hessian Eigenvalue Density, 2019, arXiv:1901.10159; Yao et al.,
 * PyHessian, 2019, arXiv:1912.07145.  Cost: `samples` times `steps` Hessian-vector
 * products.  Ghorbani et al. start from Gaussian vectors. */

#include "train/research/probe/lanczos.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>

typedef struct spectrum {
    tally_probe_terms terms; /* must be first */
    uint64_t steps, samples;
    double blur;
} spectrum;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, spectrum, steps, "30", "[2, 1000]",
                 "Lanczos steps per start vector; more give a finer density"),
    TALLY_OPTION(COUNT, spectrum, samples, "4", "[1, 1000]",
                 "random start vectors whose densities are averaged"),
    TALLY_OPTION(REAL, spectrum, blur, "0.01", "(0, 1]",
                 "width of the smoothing kernel, as a fraction of the "
                 "eigenvalue range"),
    TALLY_END,
};

enum { POINTS = 200 };

/* The quadrature nodes and weights of all start vectors, concatenated. */
typedef struct nodes {
    double *value, *weight;
    size_t count;
    double least, most;
    double sum, squares; /* of the trace estimates */
} nodes;

static void add(nodes *n, const probe_lanczos *l, size_t length, double samples)
{
    double trace = 0;

    for (size_t i = 0; i < l->steps; i++) {
        n->value[n->count] = l->value[i];
        n->weight[n->count++] = l->weight[i] / samples;
        trace += l->weight[i] * l->value[i] * (double)length;
    }
    n->least = fmin(n->least, l->value[0]);
    n->most = fmax(n->most, l->value[l->steps - 1]);
    n->sum += trace;
    n->squares += trace * trace;
}

static tally_status collect(const spectrum *o, tally_surface *s, nodes *n)
{
    TALLY_SCOPED tally_real *v = NULL;

    TALLY_TRY(tally_surface_room(s, 1, &v));
    for (uint64_t k = 0; k < o->samples; k++) {
        PROBE_SCOPED_LANCZOS l = {0};

        tally_surface_signs(s, k, v);
        TALLY_TRY(probe_lanczos_open(&l, s, probe_hessian(s), v, o->steps));
        add(n, &l, s->f->layout.length, (double)o->samples);
    }
    return TALLY_OK;
}

static double density(const nodes *n, double x, double width)
{
    double sum = 0;

    for (size_t i = 0; i < n->count; i++) {
        double off = (x - n->value[i]) / width;

        sum += n->weight[i] * exp(-off * off / 2);
    }
    return sum / (width * sqrt(2 * M_PI));
}

static tally_status tabulate_density(const nodes *n, double blur,
                                     tally_finding *finding)
{
    double range = fmax(n->most - n->least, 1e-9), width = blur * range;

    TALLY_TRY(probe_table_open(finding, POINTS, "eigenvalue", "density", NULL));
    for (size_t i = 0; i < POINTS; i++) {
        double x = n->least - 4 * width +
                   (range + 8 * width) * (double)i / (double)(POINTS - 1);

        finding->cells[2 * i] = x;
        finding->cells[2 * i + 1] = density(n, x, width);
    }
    return TALLY_OK;
}

static tally_status report(const spectrum *o, const nodes *n, tally_finding *finding)
{
    double samples = (double)o->samples, trace = n->sum / samples, below = 0;
    double variance = fmax(n->squares / samples - trace * trace, 0) / (samples - 1);

    for (size_t i = 0; i < n->count; i++)
        below += n->value[i] < -0.01 * n->most ? n->weight[i] : 0;
    tally_tell(finding, "smallest", n->least);
    tally_tell(finding, "largest", n->most);
    tally_tell(finding, "trace", trace);
    tally_tell(finding, "error", samples > 1 ? sqrt(variance) : (double)NAN);
    tally_tell(finding, "negative", below);
    return tabulate_density(n, o->blur, finding);
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const spectrum *o = options_;
    nodes n = {.least = (double)INFINITY, .most = -(double)INFINITY};
    size_t most = o->samples * o->steps;
    TALLY_SCOPED_ARENA arena = {0};

    n.value = tally_arena_allocate(&arena, most, sizeof *n.value);
    n.weight = tally_arena_allocate(&arena, most, sizeof *n.weight);
    TALLY_TRY(tally_agree(s->comm, tally_arena_check(&arena, "%zu eigenvalues", most)));
    TALLY_TRY(collect(o, s, &n));
    return report(o, &n, finding);
}

const tally_probe_ops tally_probe_spectrum = {
    .about = {.name = "spectrum",
              .brief = "eigenvalue density of the Hessian",
              .paper = "Ghorbani et al. 2019, arXiv:1901.10159",
              .options = options,
              .options_size = sizeof(spectrum)},
    .measure = measure,
    .bends = true,
};
