/* optimistic.c — optimistic gradient descent: extrapolates from the previous gradient.
 *
 *     w <- w - rate (2 xi_t - xi_t-1),   xi_0 = xi_1
 *
 * Daskalakis, Ilyas, Syrgkanis and Zeng, Training GANs with Optimism, 2017,
 * arXiv:1711.00141.  Extragradient for the price of one gradient.  State: one
 * vector. */

#include "train/research/task/games/solver/game.h"

#include <string.h>

static const tally_slot slots[] = {
    {"last", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static tally_status direct(game_loop *l)
{
    tally_real *last = l->state->at[0], *d = l->d;
    const size_t n = l->game->layout->length;

    TALLY_TRY(game_gradient(l, l->at, d));
    if (l->loop.t.number == 1) memcpy(last, d, n * sizeof *d);
    for (size_t i = 0; i < n; i++) {
        tally_real xi = d[i];

        d[i] = 2 * xi - last[i];
        last[i] = xi;
    }
    return TALLY_OK;
}

const game_solver game_optimistic = {
    .name = "optimistic", .gradients = 1, .slots = slots, .direct = direct};
