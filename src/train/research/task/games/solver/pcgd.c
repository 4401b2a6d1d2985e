/* pcgd.c — polymatrix competitive gradient descent: any number of players who all expect
 * each other to move.
 *
 *     (I + a H) d = xi,   w <- w - a d
 *     xi_i = grad_i f_i,  H_ij = d2 f_i / d w_i d w_j,  H_ii = 0
 *
 * Ma, Letcher, Schaefer, Shi and Anandkumar, Polymatrix Competitive Gradient Descent, 2021,
 * arXiv:2111.08565.  With two players it is cgd.  GMRES solves the system: a product for each
 * player an iteration.  State: one vector, from which the next solution starts. */

#include "train/research/task/games/solver/game.h"

static const tally_slot slots[] = {
    {"solution", TALLY_SHARED, TALLY_EACH_WEIGHT},
    TALLY_END
};

static size_t room(const game_loop *l)
{
    return 1 + l->o->basis + 1;
}

/* y <- v + a H v */
static tally_status multiply(void *context, const tally_real *v, tally_real *y)
{
    game_loop *l = context;

    for (size_t i = 0; i < l->game->count; i++)
        TALLY_TRY(game_mixed(l, i, v, y));
    for (size_t i = 0; i < l->game->layout->length; i++)
        y[i] = v[i] + (tally_real)l->loop.t.rate * y[i];
    return TALLY_OK;
}

static tally_status direct(game_loop *l)
{
    const size_t n = l->game->layout->length;
    tally_real *xi = l->room, *solution = l->state->at[0];
    tally_linear system = {.n = n,
                           .product = multiply,
                           .context = l,
                           .tolerance = l->o->tolerance,
                           .most = l->o->products};

    TALLY_TRY(game_gradient(l, l->at, xi));
    TALLY_TRY(tally_gmres(&system, xi, solution, l->o->basis, xi + n));
    l->residual = system.residual;
    for (size_t i = 0; i < n; i++)
        l->d[i] = solution[i];
    return TALLY_OK;
}

const game_solver game_pcgd = {.name = "pcgd",
                               .gradients = 1,
                               .is_whole = true,
                               .slots = slots,
                               .room = room,
                               .direct = direct};
