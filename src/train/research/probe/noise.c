/* noise.c — the gradient noise scale: the batch size above which more samples barely
 * improve a step.
 *
 *     scale = tr(S) / |G|^2      S: covariance of one sample's gradient, G: the mean
 *     tr(S) = b sum over parts of |g_p - G|^2 / (P - 1),  g_p: mean of a part of b samples
 *     |G|^2 = |mean of g_p|^2 - tr(S) / (b P)             without the noise of the mean
 *
 * McCandlish, Kaplan, Amodei et al., An Empirical Model of Large-Batch Training, 2018,
 * arXiv:1812.06162.  Near a minimum G vanishes and the scale is infinite.  Cost: one
 * gradient pass over the samples.  The paper compares two batch sizes instead of the parts of
 * one gradient. */

#include "kernels/vector/dot.h"
#include "train/research/probe/parts.h"
#include "train/research/probe/probe.h"
#include "train/research/probe/surface.h"

#include <math.h>

typedef struct noise {
    tally_probe_terms terms; /* must be first */
    uint64_t part;
} noise;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, noise, part, "10", "[1, 1e6]",
                 "samples per mini-batch gradient"),
    TALLY_END,
};

typedef struct sums {
    size_t length;
    tally_real *g; /* sum of all gradients */
    double squares;
} sums;

static void accumulate(void *context, const tally_real *g)
{
    sums *x = context;

    x->squares += tally_dot(g, g, x->length);
    for (size_t i = 0; i < x->length; i++)
        x->g[i] += g[i];
}

static void report(const sums *x, double parts, double each, tally_finding *finding)
{
    double mean = tally_dot(x->g, x->g, x->length) / (parts * parts);
    double scatter = each * (x->squares - parts * mean) / (parts - 1);
    double square = mean - scatter / (each * parts);

    tally_tell(finding, "scale", square > 0 ? scatter / square : (double)INFINITY);
    tally_tell(finding, "scatter", scatter);
    tally_tell(finding, "gradient", sqrt(fmax(square, 0)));
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const noise *o = options_;
    size_t parts = probe_parts(s, o->part);
    TALLY_SCOPED tally_real *g = NULL;

    if (parts < 2)
        return TALLY_FAIL(
            OPTION,
            "probe noise compares gradients of %llu samples each, but has "
            "only %zu samples: increase rows or decrease part",
            (unsigned long long)o->part, s->count);
    TALLY_TRY(tally_surface_room(s, 1, &g));
    sums x = {.length = s->f->layout.length, .g = g};

    TALLY_TRY(probe_parts_visit(s, o->part, accumulate, &x));
    TALLY_TRY(tally_surface_add(s, g));
    TALLY_TRY(tally_surface_sum(s, &x.squares, 1));
    report(&x, (double)parts, (double)o->part, finding);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_noise = {
    .about = {.name = "noise",
              .brief = "gradient noise scale, which estimates the critical batch size",
              .paper = "McCandlish et al. 2018, arXiv:1812.06162",
              .options = options,
              .options_size = sizeof(noise),
              .brings = "provides compares_samples"},
    .measure = measure,
};
