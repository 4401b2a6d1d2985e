/* gda.c — each player descends along its own slope, all at once.
 *
 *     w_i <- w_i - rate d f_i / d w_i
 *
 * For players with opposed losses: descent and ascent.  Where they interact more than they
 * are curved it leads away from the equilibrium.  Any rule steps along the slopes: with adam
 * it is how most adversarial networks are trained.  State: none. */

#include "train/task/games/solver/game.h"

static tally_status direct(game_loop *l)
{
    return game_gradient(l, l->at, l->d);
}

const game_solver game_gda = {.name = "gda", .gradients = 1, .direct = direct};
