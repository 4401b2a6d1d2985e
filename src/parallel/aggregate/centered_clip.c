/* centered_clip.c — from the last result, a bounded step towards every row.
 *
 *     v <- v + (1/n) sum over r of (u_r - v) min(1, tau / |u_r - v|),   L passes
 *
 * Karimireddy, He, Jaggi, Learning from History for Byzantine Robust Optimization,
 * 2020, arXiv:2012.10333, Algorithm 2.  v starts as what the ranks agreed on in the
 * step before, 0 at first: it is state.  Meant for momenta kept by the ranks (--rule
 * local_momentum), not raw gradients.  A row that is not finite moves nothing.
 *
 * A fixed tau must match the scale of the gradients, which changes with the model and
 * during training.  By default tau is therefore the median of the distances |u_r - v|.
 * With fewer than n / 2 Byzantine rows, it lies between two distances of honest rows.
 * State: 1 vector, the same on every rank.  One sum of n norms a pass. */

#include "kernels/vector/arrays.h"
#include "parallel/aggregate/aggregate.h"

#include <math.h>
#include <stddef.h>
#include <string.h>

typedef struct centered_clip {
    double tau;
    uint64_t passes;
} centered_clip;

static const tally_option options[] = {
    TALLY_OPTION(REAL, centered_clip, tau, NULL, "(0, inf)",
                 "clipping radius around the current estimate; default: the median "
                 "distance of the vectors from it"),
    TALLY_OPTION(COUNT, centered_clip, passes, "1", "[1, 1000]",
                 "number of clipping iterations"),
    TALLY_END,
};

static const tally_slot slots[] = {
    {"center", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static tally_sums sums(const tally_aggregate *a)
{
    const centered_clip *o = a->options;

    return (tally_sums){.length = a->n, .rounds = (size_t)o->passes};
}

/* The upper median of the distances, or the largest finite one if that is infinite. */
static double median(const double *distance, size_t n)
{
    double radius = 0;

    for (size_t r = 0; r < n; r++) {
        size_t nearer = 0;

        for (size_t k = 0; k < n; k++)
            nearer += distance[k] < distance[r];
        if (nearer <= n / 2 && isfinite(distance[r]))
            radius = fmax(radius, distance[r]);
    }
    return radius;
}

/* v (1 - sum of weights) + sum of weights u_r, in place. */
static void move(const tally_rows *rows, const double *weight, tally_real *v)
{
    double stay = 1;

    for (size_t r = 0; r < rows->n; r++)
        stay -= weight[r];
    tally_vector_scale((tally_real)stay, v, rows->count, v);
    for (size_t r = 0; r < rows->n; r++)
        if ((tally_real)weight[r] > 0)
            tally_vector_add((tally_real)weight[r], rows->at[r], rows->count, v);
}

static tally_status combine(tally_aggregate *a, const tally_rows *rows,
                            tally_real *result)
{
    const centered_clip *o = a->options;
    const tally_real *center = a->state.at[0];
    double *norm = a->room;

    memcpy(result, center + rows->first, rows->count * sizeof *result);
    for (uint64_t pass = 0; pass < o->passes; pass++) {
        TALLY_TRY(tally_rows_norms(rows, result, norm));
        const double tau = isnan(o->tau) ? median(norm, rows->n) : o->tau;

        for (size_t r = 0; r < rows->n; r++)
            norm[r] = isfinite(norm[r])
                          ? fmin(1, tau / fmax(norm[r], 1e-300)) / (double)rows->n
                          : 0;
        move(rows, norm, result);
    }
    return TALLY_OK;
}

static void remember(tally_aggregate *a, tally_span s, const tally_real *v)
{
    tally_real *center = a->state.at[0];

    memcpy(center + s.first, v + s.first, s.count * sizeof *v);
}

const tally_aggregate_ops tally_aggregate_centered_clip = {
    .about = {.name = "centered_clip",
              .brief = "centered clipping around the previous step's result",
              .paper = "Karimireddy et al. 2020, arXiv:2012.10333",
              .options = options,
              .options_size = sizeof(centered_clip),
              .slots = slots},
    .needs = "n >= 1; robust with fewer than n / 2 Byzantine ranks",
    .sums = sums,
    .robust = true,
    .combine = combine,
    .remember = remember,
};
