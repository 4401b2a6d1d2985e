/* simplex.c — projects each group of weights onto the simplex with total `sum`.
 *
 *     w_i <- max(w_i - theta, 0),  theta such that they add up to sum
 *
 * Michelot, A Finite Algorithm for Finding the Projection of a Point onto the Canonical
 * Simplex of R^n, 1986: theta from all weights, then repeatedly from those above the
 * last theta, until none drops out.  Unlike sorting, it needs no memory. */

#include "optim/prox/prox.h"

#include <math.h>
#include <stddef.h>

typedef struct simplex {
    int of; /* must be first */
    double sum;
} simplex;

static const tally_option options[] = {
    TALLY_PROX_OF(simplex, "row"),
    TALLY_OPTION(REAL, simplex, sum, "10", "(0, inf)", "sum of the weights of a group"),
    TALLY_END};

static double threshold(double wanted, size_t count, size_t stride, const tally_real *w)
{
    size_t above = count + 1, before;
    double theta = -HUGE_VAL;

    do {
        double sum = 0;

        before = above;
        above = 0;
        for (size_t i = 0; i < count; i++) {
            double x = (double)w[i * stride];

            above += x > theta;
            sum += x > theta ? x : 0;
        }
        if (above > 0) theta = (sum - wanted) / (double)above;
    } while (above > 0 && above < before);
    return theta;
}

static void project(const void *opened, double rate, size_t count, size_t stride,
                    tally_real *w)
{
    const simplex *o = opened;
    const tally_real theta = (tally_real)threshold(o->sum, count, stride, w);

    (void)rate;
    for (size_t i = 0; i < count; i++) {
        tally_real above = w[i * stride] - theta;

        w[i * stride] = above < 0 ? 0 : above;
    }
}

const tally_prox_ops tally_prox_simplex = {
    .about = {.name = "simplex",
              .brief = "projects the weights of each neuron onto a simplex",
              .paper = "Michelot 1986",
              .options = options,
              .options_size = sizeof(simplex)},
    .group = project,
};
