/* group.c — group lasso: sets whole neurons or inputs to 0.
 *
 *     P(w) = strength times the sum of the groups' norms
 *     w_G <- max(1 - rate strength / ||w_G||, 0) w_G
 *
 * Yuan and Lin, Model Selection and Estimation in Regression with Grouped Variables,
 * 2006.  Unlike in the paper, groups of different sizes cost the same. */

#include "optim/prox/prox.h"

#include <stddef.h>

typedef struct group {
    int of; /* must be first */
    double strength;
} group;

static const tally_option options[] = {
    TALLY_PROX_OF(group, "column"),
    TALLY_OPTION(REAL, group, strength, "1e-4", "[0, inf)",
                 "coefficient of the sum of group norms"),
    TALLY_END};

static void shrink(const void *opened, double rate, size_t count, size_t stride,
                   tally_real *w)
{
    const group *o = opened;
    double norm = tally_prox_norm(count, stride, w), threshold = rate * o->strength;
    const tally_real factor = (tally_real)(norm > threshold ? 1 - threshold / norm : 0);

    for (size_t i = 0; i < count; i++)
        w[i * stride] *= factor;
}

const tally_prox_ops tally_prox_group = {
    .about = {.name = "group",
              .brief = "group lasso: sets whole neurons or inputs to zero",
              .paper = "Yuan and Lin 2006",
              .options = options,
              .options_size = sizeof(group)},
    .group = shrink,
};
