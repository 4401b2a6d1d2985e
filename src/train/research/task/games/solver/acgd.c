/* acgd.c — adaptive competitive gradient descent: cgd, with a rate for each weight.
 *
 *     v <- b v + (1 - b) xi^2
 *     a = rate sqrt(1 - b^t) / (sqrt(v) + eps)
 *
 * Schaefer, Zheng and Anandkumar, Implicit competitive regularization in GANs, 2019,
 * arXiv:1910.05852.  State: two vectors. */

#include "train/research/task/games/solver/game.h"

#include <math.h>

static const tally_slot slots[] = {
    {"solution", TALLY_SHARED, TALLY_EACH_WEIGHT},
    {"v",        TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static tally_status direct(game_loop *l)
{
    const size_t n = l->game->layout->length;
    tally_real *xi = l->room, *rate = xi + n, *v = l->state->at[1];
    const double b = l->o->memory,
                 all = l->loop.t.rate * sqrt(1 - pow(b, (double)l->loop.t.number));

    TALLY_TRY(game_gradient(l, l->at, xi));
    for (size_t i = 0; i < n; i++) {
        v[i] = (tally_real)(b * (double)v[i] + (1 - b) * (double)xi[i] * (double)xi[i]);
        rate[i] = (tally_real)(all / (sqrt((double)v[i]) + l->o->epsilon));
    }
    return game_compete(l, rate, xi, l->state->at[0], rate + n);
}

const game_solver game_acgd = {.name = "acgd",
                               .gradients = 1,
                               .is_whole = true,
                               .slots = slots,
                               .room = game_compete_workspace,
                               .direct = direct};
