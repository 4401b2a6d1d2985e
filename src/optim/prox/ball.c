/* ball.c — max-norm constraint: projects each group of weights onto a ball.
 *
 *     w_G <- w_G min(1, radius / ||w_G||)
 *
 * Srebro and Shraibman, Rank, Trace-Norm and Max-Norm, 2005; by rows it is the max-norm
 * constraint of Hinton, Srivastava, Krizhevsky, Sutskever and Salakhutdinov, Improving
 * Neural Networks by Preventing Co-adaptation of Feature Detectors, 2012,
 * arXiv:1207.0580. */

#include "optim/prox/prox.h"

#include <stddef.h>

typedef struct ball {
    int of; /* must be first */
    double radius;
} ball;

static const tally_option options[] = {
    TALLY_PROX_OF(ball, "row"),
    TALLY_OPTION(REAL, ball, radius, "3", "(0, inf)", "maximum norm of a group"),
    TALLY_END};

static void shrink(const void *opened, double rate, size_t count, size_t stride,
                   tally_real *w)
{
    const ball *o = opened;
    double norm = tally_prox_norm(count, stride, w);
    const tally_real factor = (tally_real)(o->radius / norm);

    (void)rate;
    for (size_t i = 0; norm > o->radius && i < count; i++)
        w[i * stride] *= factor;
}

const tally_prox_ops tally_prox_ball = {
    .about = {.name = "ball",
              .brief = "max-norm constraint on the weights of each neuron",
              .paper = "arXiv:1207.0580",
              .options = options,
              .options_size = sizeof(ball)},
    .group = shrink,
};
