/* extragradient.c — steps by the gradients at a look-ahead point.
 *
 *     v = w - rate xi(w)
 *     w <- w - rate xi(v)
 *
 * Korpelevich, The Extragradient Method for Finding Saddle Points and Other Problems, 1976.
 * Two gradients of the same samples a step.  State: none. */

#include "train/research/task/games/solver/game.h"

static size_t room(const game_loop *l)
{
    (void)l;
    return 1;
}

static tally_status direct(game_loop *l)
{
    tally_real *v = l->room;
    const size_t n = l->game->layout->length;

    TALLY_TRY(game_gradient(l, l->at, l->d));
    for (size_t i = 0; i < n; i++)
        v[i] = l->at[i] - (tally_real)l->loop.t.rate * l->d[i];
    return game_gradient(l, v, l->d);
}

const game_solver game_extragradient = {
    .name = "extragradient", .gradients = 2, .room = room, .direct = direct};
