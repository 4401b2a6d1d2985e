/* gda.c — simultaneous gradient descent: each player follows its own gradient.
 *
 *     w_i <- w_i - rate d f_i / d w_i
 *
 * In a zero-sum game this is gradient descent-ascent.  It diverges if the interaction
 * outweighs the curvature.  Any optimizer may be used; most GANs are trained so with
 * adam.  State: none. */

#include "train/research/task/games/solver/game.h"

static tally_status direct(game_loop *l)
{
    return game_gradient(l, l->at, l->d);
}

const game_solver game_gda = {.name = "gda", .gradients = 1, .direct = direct};
