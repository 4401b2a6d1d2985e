/* trace.c — the trace of the Hessian, the sum of its eigenvalues.
 *
 *     exact        sum over i of e_i' H e_i
 *     Hutchinson   mean over k of v_k' H v_k,  v_k: random signs
 *
 * Hutchinson, A Stochastic Estimator of the Trace of the Influence Matrix for Laplacian
 * Smoothing Splines, 1989.  One estimate has the variance 2 (|H|_F^2 - sum of H_ii^2),
 * which often is more than the trace: see `error`, the standard error of the mean.
 * Cost: one Hessian-vector product per sample; exact: one per weight. */

#include "kernels/vector/dot.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>

typedef struct trace {
    tally_probe_terms terms; /* must be first */
    uint64_t samples;
    bool exact;
} trace;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, trace, samples, "32", "[1, 1e6]",
                 "Hessian-vector products averaged in the estimate"),
    TALLY_OPTION(FLAG, trace, exact, "false", NULL,
                 "exact trace, one Hessian-vector product per weight: for small "
                 "models"),
    TALLY_END,
};

static tally_status sum_up(tally_surface *s, tally_real *v, tally_real *product,
                           tally_finding *finding)
{
    double sum = 0;

    for (size_t i = 0; i < s->f->layout.length; i++) {
        v[i] = 1;
        TALLY_TRY(tally_surface_curve(s, v, product));
        v[i] = 0;
        sum += (double)product[i];
    }
    tally_tell(finding, "trace", sum);
    return TALLY_OK;
}

static tally_status estimate(uint64_t samples, tally_surface *s, tally_real *v,
                             tally_real *product, tally_finding *finding)
{
    double mean = 0, squares = 0, n = (double)samples;

    for (uint64_t k = 0; k < samples; k++) {
        tally_surface_signs(s, k, v);
        TALLY_TRY(tally_surface_curve(s, v, product));
        double form = tally_dot(v, product, s->f->layout.length), off = form - mean;

        mean += off / (double)(k + 1);
        squares += off * (form - mean);
    }
    tally_tell(finding, "trace", mean);
    tally_tell(finding, "error",
               samples > 1 ? sqrt(squares / (n - 1) / n) : (double)NAN);
    return TALLY_OK;
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const trace *o = options_;
    TALLY_SCOPED tally_real *v = NULL;

    TALLY_TRY(tally_surface_room(s, 2, &v));
    tally_real *product = v + s->f->layout.length;
    return o->exact ? sum_up(s, v, product, finding)
                    : estimate(o->samples, s, v, product, finding);
}

const tally_probe_ops tally_probe_trace = {
    .about = {.name = "trace",
              .brief = "trace of the Hessian",
              .paper = "Hutchinson 1989",
              .options = options,
              .options_size = sizeof(trace)},
    .measure = measure,
    .bends = true,
};
