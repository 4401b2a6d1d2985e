/* pgd.c — projected gradient descent: many small steps, from a random place.
 *
 *     x_0 = clean + u,  u ~ U(-eps, eps)
 *     x_k = clip(x_k-1 + step sign(d loss / d x))
 *
 * Madry, Makelov, Schmidt, Tsipras and Vladu, Towards Deep Learning Models Resistant to
 * Adversarial Attacks, 2017, arXiv:1706.06083.  A gradient by the samples for
 * each step. */

#include "kernels/random/random.h"
#include "train/research/task/adversarial/adversary.h"

#include <math.h>
#include <stddef.h>

typedef struct pgd {
    double eps, step;
    uint64_t steps;
    bool random;
} pgd;

static const tally_option options[] = {
    TALLY_OPTION(REAL, pgd, eps, "0.1", "[0, 1]",
                 "maximum perturbation of each pixel; black is 0 and white is 1"),
    TALLY_OPTION(COUNT, pgd, steps, "10", "[1, 1e6]",
                 "number of gradient steps on the input"),
    TALLY_OPTION(REAL, pgd, step, NULL, "(0, 1]",
                 "step size per pixel; none: 2.5 eps / steps"),
    TALLY_OPTION(FLAG, pgd, random, "true", NULL,
                 "start from a random point within eps of the sample"),
    TALLY_END,
};

static void scatter(tally_adversary *a, size_t count, double eps)
{
    const tally_victim *v = a->victim;

    for (size_t i = 0; i < count * a->features; i++) {
        const size_t row = i / a->features, k = i % a->features;
        uint64_t number = (v->rows ? v->rows[row] : row) * a->features + k;
        double u = tally_random_uniform(a->seed, TALLY_FOR_ADVERSARY, v->step, number);

        a->x[i] += (tally_real)((2 * u - 1) * eps * a->unit);
    }
}

static tally_status move(tally_adversary *a, size_t count)
{
    const pgd *o = a->options;
    double step = isnan(o->step) ? 2.5 * o->eps / (double)o->steps : o->step;

    if (o->random) scatter(a, count, o->eps);
    for (uint64_t k = 0; k < o->steps; k++)
        TALLY_TRY(tally_adversary_climb(a, count, step, o->eps));
    return TALLY_OK;
}

const tally_adversary_ops tally_adversary_pgd = {
    .about = {.name = "pgd",
              .brief =
                  "projected gradient descent: several small steps along the sign of "
                  "the input gradient", //
              .paper = "Madry et al. 2017, arXiv:1706.06083",
              .options = options,
              .options_size = sizeof(pgd)},
    .move = move,
};
