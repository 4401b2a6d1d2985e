/* landscape.c — the loss along one or two random directions.
 *
 *     f(w + a d) or f(w + a d + b e),  a and b from -reach to reach
 *     d_F <- d_F / |d_F| |w_F| for each filter F; d: standard normal
 *
 * Li et al., Visualizing the Loss Landscape of Neural Nets, 2018, arXiv:1712.09913.  A
 * filter produces one output: it is a row of a weight tensor.  Biases and scales stay
 * fixed.  This filter normalization makes the plots of two networks comparable,
 * whatever their weight norms.  The network is in evaluation mode, with the running
 * statistics of w.  Cost: one loss per point. */

#include "kernels/random/random.h"
#include "kernels/vector/dot.h"
#include "train/research/probe/probe.h"

#include <math.h>

typedef struct landscape {
    tally_probe_terms terms; /* must be first */
    uint64_t directions, points;
    double reach;
} landscape;

static const tally_option options[] = {
    TALLY_PROBE_OPTIONS("1000"),
    TALLY_OPTION(COUNT, landscape, directions, "1", "[1, 2]",
                 "1: a curve; 2: a surface"),
    TALLY_OPTION(COUNT, landscape, points, "21", "[3, 1001]",
                 "grid points per direction"),
    TALLY_OPTION(REAL, landscape, reach, "1", "(0, inf)",
                 "extent to each side, relative to the norm of the weights"),
    TALLY_END,
};

/* Offset of the normal random streams, which keeps them apart from those of signs. */
static const uint64_t normal_numbers = (uint64_t)1 << 32;

static void draw_normal(uint64_t seed, uint64_t number, tally_span s, tally_real *d)
{
    for (size_t i = s.first; i < s.first + s.count; i++) {
        double pair[2];

        tally_random_normal(seed, TALLY_FOR_PROBES, normal_numbers + number, i / 2,
                            pair);
        d[i] = (tally_real)pair[i % 2];
    }
}

/* Scales d within a filter to the norm of its weights. */
static void normalize_filter(const tally_real *w, tally_span filter, tally_real *d)
{
    const tally_real *of = w + filter.first;
    tally_real *to = d + filter.first;
    double length = sqrt(tally_dot(to, to, filter.count));
    double factor = sqrt(tally_dot(of, of, filter.count)) / fmax(length, 1e-30);

    for (size_t i = 0; i < filter.count; i++)
        to[i] *= (tally_real)factor;
}

/* d must be zeroed. */
static void make_direction(const tally_surface *s, uint64_t number, tally_real *d)
{
    const tally_layout *layout = &s->f->layout;

    for (size_t t = 0; t < layout->count; t++) {
        const tally_tensor *tensor = &layout->tensors[t];
        size_t filters = tensor->dimensions > 1 ? tensor->shape[0] : 1;
        size_t each = tensor->span.count / filters;

        if (tensor->kind != TALLY_WEIGHT || each == 0) continue;
        draw_normal(s->seed, number, tensor->span, d);
        for (size_t k = 0; k < filters; k++)
            normalize_filter(s->w, (tally_span){tensor->span.first + k * each, each},
                             d);
    }
}

/* The coordinate of point i, between -reach and reach. */
static double coordinate(const landscape *o, uint64_t i)
{
    return o->reach * (2.0 * (double)i / (double)(o->points - 1) - 1);
}

/* v: two directions and a scratch vector. */
static tally_status evaluate_grid(const landscape *o, tally_surface *s, tally_real *v,
                                  tally_finding *finding)
{
    size_t n = s->f->layout.length, width = o->directions + 1;
    uint64_t across = o->directions == 2 ? o->points : 1;
    double *cell = finding->cells;
    tally_real *at = v + 2 * n;

    for (uint64_t j = 0; j < across; j++)
        for (uint64_t i = 0; i < o->points; i++, cell += width) {
            double a = coordinate(o, i), b = across > 1 ? coordinate(o, j) : 0;

            for (size_t k = 0; k < n; k++)
                at[k] = s->w[k] + (tally_real)a * v[k] + (tally_real)b * v[n + k];
            cell[0] = a;
            if (across > 1) cell[1] = b;
            TALLY_TRY(tally_surface_loss(s, at, &cell[width - 1]));
        }
    return TALLY_OK;
}

static tally_status make_table(const landscape *o, tally_finding *finding)
{
    if (o->directions == 1)
        return probe_table_open(finding, o->points, "along", "loss", NULL);
    return probe_table_open(finding, o->points * o->points, "along", "across", "loss");
}

static void report(const landscape *o, double here, tally_finding *finding)
{
    double least = (double)INFINITY, most = -(double)INFINITY;

    for (size_t i = 0; i < finding->rows; i++) {
        double loss = finding->cells[(i + 1) * (o->directions + 1) - 1];

        least = fmin(least, loss);
        most = fmax(most, loss);
    }
    tally_tell(finding, "loss", here);
    tally_tell(finding, "lowest", least);
    tally_tell(finding, "highest", most);
}

static tally_status measure(const void *options_, tally_surface *s,
                            tally_finding *finding)
{
    const landscape *o = options_;
    double here;
    TALLY_SCOPED tally_real *v = NULL;

    TALLY_TRY(tally_agree(s->comm, make_table(o, finding)));
    TALLY_TRY(tally_surface_room(s, 3, &v));
    for (uint64_t k = 0; k < o->directions; k++)
        make_direction(s, k, v + k * s->f->layout.length);
    TALLY_TRY(tally_surface_loss(s, s->w, &here));
    TALLY_TRY(evaluate_grid(o, s, v, finding));
    report(o, here, finding);
    return TALLY_OK;
}

const tally_probe_ops tally_probe_landscape = {
    .about = {.name = "landscape",
              .brief = "loss landscape along one or two random directions",
              .paper = "Li et al. 2018, arXiv:1712.09913",
              .options = options,
              .options_size = sizeof(landscape)},
    .measure = measure,
};
