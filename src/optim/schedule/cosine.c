/* cosine.c — half a cosine from the base rate down to a fraction of it.
 *
 *     rate_t = rate (least + (1 - least) (1 + cos(pi t / steps)) / 2)    t = 0, 1, ...
 *
 * Loshchilov and Hutter, SGDR: Stochastic Gradient Descent with Warm Restarts, 2017,
 * arXiv:1608.03983, equation 5, without restarts.  t = 0 has the base rate; t = steps,
 * one past the last step, would have least.  With hold, the rate stays constant first and
 * the cosine takes the remaining steps (Hagele et al., arXiv:2405.18392). */

#include "kernels/vector/elementary.h"
#include "optim/schedule/schedule.h"

#include <math.h>
#include <stddef.h>

typedef struct cosine {
    double least, hold;
} cosine;

static const tally_option options[] = {
    TALLY_OPTION(REAL, cosine, least, "0", "[0, 1]",
                 "final learning rate, as a fraction of --lr"),
    TALLY_OPTION(REAL, cosine, hold, NULL, "[0, 1)",
                 "fraction of the steps before the decay begins; default: 0"),
    TALLY_END};

static double factor(const void *opened, uint64_t t, uint64_t steps)
{
    const cosine *o = opened;
    const double pi = acos(-1.0);
    const uint64_t held = o->hold > 0 ? (uint64_t)(o->hold * (double)steps) : 0;

    if (t >= steps) return o->least;
    if (t < held) return 1;
    t -= held, steps -= held;
    return o->least +
           (1 - o->least) * (1 + tally_math_cos(pi * (double)t / (double)steps)) / 2;
}

const tally_schedule_ops tally_schedule_cosine = {
    .about = {.name = "cosine",
              .brief = "cosine annealing to a fraction of the learning rate",
              .paper = "arXiv:1608.03983",
              .options = options,
              .options_size = sizeof(cosine),
              .brings = "provides annealing"},
    .factor = factor,
};
