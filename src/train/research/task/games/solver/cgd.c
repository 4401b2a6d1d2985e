/* cgd.c — competitive gradient descent: two players step as if each knew the other's step.
 *
 *     dx = - a (I - a^2 D_xy f D_yx g)^-1 (grad_x f - a D_xy f grad_y g)
 *     dy = - a (grad_y g + D_yx g dx)
 *
 * Schaefer and Anandkumar, Competitive Gradient Descent, 2019, arXiv:1905.12103; the
 * second line is what the first one leaves to y.  The rate a need not fall where
 * players interact more.  How it is solved: competitive.c.  State: one vector, from which the
 * next solution starts. */

#include "train/research/task/games/solver/game.h"

static const tally_slot slots[] = {
    {"solution", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static tally_status direct(game_loop *l)
{
    const size_t n = l->game->layout->length;
    tally_real *xi = l->room, *rate = xi + n;

    TALLY_TRY(game_gradient(l, l->at, xi));
    for (size_t i = 0; i < n; i++)
        rate[i] = (tally_real)l->loop.t.rate;
    return game_compete(l, rate, xi, l->state->at[0], rate + n);
}

const game_solver game_cgd = {.name = "cgd",
                              .gradients = 1,
                              .is_whole = true,
                              .slots = slots,
                              .room = game_compete_workspace,
                              .direct = direct};
