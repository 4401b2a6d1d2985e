/* competitive.c — the step of two players who anticipate each other's step.
 *
 *     each step is the equilibrium of the game in its bilinear approximation:
 *     dx = - A (xi_x + D_xy dy),   dy = - B (xi_y + D_yx dx)
 *     (I - A D_xy B D_yx) dx = - A (xi_x - D_xy B xi_y)
 *
 * A and B are diagonal: the rates of x and of y.  D_xy is how the gradient of x moves with
 * y.  With dx = sqrt(A) p the system is symmetric and positive where losses are opposed,
 * since then D_yx = - D_xy': conjugate gradients solve it.  Else GMRES does.
 *
 * Two products with all ranks' samples an iteration, and two to begin.  The last solution
 * is where the next one starts.  The system is always solved for the first player. */

#include "train/research/task/games/solver/game.h"

#include <math.h>

typedef struct pair {
    game_loop *l;
    const tally_real *rate;
    tally_real *v; /* the players' steps, one of which is 0 in each product */
    size_t first;  /* of player 0 */
    size_t n;      /* weights of player 0 */
} pair;

static tally_real root(const pair *c, size_t i)
{
    return (tally_real)sqrt((double)c->rate[c->first + i]);
}

/* y <- p - sqrt(A) D_xy B D_yx sqrt(A) p */
static tally_status multiply(void *context, const tally_real *p, tally_real *y)
{
    pair *c = context;
    const tally_span other = c->l->game->player[1].span;

    for (size_t i = 0; i < c->n; i++)
        c->v[c->first + i] = root(c, i) * p[i];
    TALLY_TRY(game_mixed(c->l, 1, c->v, c->v));
    for (size_t i = other.first; i < other.first + other.count; i++)
        c->v[i] *= c->rate[i];
    TALLY_TRY(game_mixed(c->l, 0, c->v, c->v));
    for (size_t i = 0; i < c->n; i++)
        y[i] = p[i] - root(c, i) * c->v[c->first + i];
    return TALLY_OK;
}

/* b <- - sqrt(A) (xi_x - D_xy B xi_y) */
static tally_status right_side(pair *c, const tally_real *xi, tally_real *b)
{
    const tally_span other = c->l->game->player[1].span;

    for (size_t i = other.first; i < other.first + other.count; i++)
        c->v[i] = c->rate[i] * xi[i];
    TALLY_TRY(game_mixed(c->l, 0, c->v, c->v));
    for (size_t i = 0; i < c->n; i++)
        b[i] = root(c, i) * (c->v[c->first + i] - xi[c->first + i]);
    return TALLY_OK;
}

size_t game_compete_workspace(const game_loop *l)
{
    return 4 + (l->game->ops->opposed ? 3 : l->o->basis + 1);
}

tally_status game_compete(game_loop *l, const tally_real *rate, const tally_real *xi,
                          tally_real *p, tally_real *room)
{
    const tally_span x = l->game->player[0].span, y = l->game->player[1].span;
    const tally_real unit = (tally_real)(-1 / l->loop.t.rate);
    tally_real *b = room + l->game->layout->length, *rest = b + l->game->layout->length;
    pair c = {.l = l, .rate = rate, .v = room, .first = x.first, .n = x.count};
    tally_linear system = {.n = x.count,
                           .product = multiply,
                           .context = &c,
                           .tolerance = l->o->tolerance,
                           .most = l->o->products};

    TALLY_TRY(right_side(&c, xi, b));
    TALLY_TRY(l->game->ops->opposed ? tally_cg(&system, b, p, rest)
                                    : tally_gmres(&system, b, p, l->o->basis, rest));
    l->residual = system.residual;
    for (size_t i = 0; i < x.count; i++)
        c.v[x.first + i] = root(&c, i) * p[i];
    for (size_t i = 0; i < x.count; i++)
        l->d[x.first + i] = unit * c.v[x.first + i];
    TALLY_TRY(game_mixed(l, 1, c.v, c.v));
    for (size_t i = y.first; i < y.first + y.count; i++)
        l->d[i] = -unit * rate[i] * (xi[i] + c.v[i]);
    return TALLY_OK;
}
