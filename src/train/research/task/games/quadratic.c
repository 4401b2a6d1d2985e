/* quadratic.c — any number of players with quadratic losses and antisymmetric coupling.
 *
 *     loss_i = |v_i|^2 / 2 + a sum over j != i of v_i' M_ij v_j,   v = w - w*
 *     M_ji = - M_ij',  M_ij ~ N(0, 1 / size)
 *
 * Each pair of players interacts in a zero-sum way, so w* is the only equilibrium, and
 * is stable.  Simultaneous gradient descent circles around it, and diverges at learning
 * rates above 2 / (1 + (a s)^2), where s is the largest singular value of M. */

#include "kernels/random/random.h"
#include "train/research/task/games/game.h"

#include <math.h>
#include <stdio.h>

typedef struct quadratic {
    uint64_t players, size, seed;
    double strength;
} quadratic;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, quadratic, players, "3", "[2, 16]", "number of players"),
    TALLY_OPTION(COUNT, quadratic, size, "4", "[1, 1000]",
                 "number of parameters per player"),
    TALLY_OPTION(REAL, quadratic, strength, "3", "[0, 1e6]",
                 "a: strength of the interaction"),
    TALLY_OPTION(COUNT, quadratic, seed, "1", NULL, "random seed of M and w*"),
    TALLY_END,
};

/* Where game->given has M_ij, size × size; w* is behind all of them. */
static size_t place(const quadratic *o, size_t i, size_t j)
{
    return (i * (size_t)o->players + j) * (size_t)(o->size * o->size);
}

static double draw(const quadratic *o, size_t step, size_t i)
{
    double pair[2];

    tally_random_normal(o->seed, TALLY_FOR_GAMES, step, i / 2, pair);
    return pair[i % 2];
}

static void fill(const quadratic *o, tally_real *given)
{
    const size_t n = (size_t)o->players, d = (size_t)o->size;
    tally_real *center = given + place(o, n, 0);

    for (size_t i = 0; i < n; i++)
        for (size_t j = i + 1; j < n; j++)
            for (size_t r = 0; r < d; r++)
                for (size_t c = 0; c < d; c++) {
                    double m = draw(o, 1 + i * n + j, r * d + c) / sqrt((double)d);

                    given[place(o, i, j) + r * d + c] = (tally_real)m;
                    given[place(o, j, i) + c * d + r] = (tally_real)-m;
                }
    for (size_t i = 0; i < n * d; i++)
        center[i] = (tally_real)draw(o, 0, i);
}

static tally_status open(tally_game *game)
{
    const quadratic *o = game->options;
    const size_t n = (size_t)o->players, d = (size_t)o->size;
    tally_real *given = tally_game_allocate_given(game, place(o, n, 0) + n * d);

    if (!given) return TALLY_FAIL(MEMORY, "no memory for game quadratic");
    fill(o, given);
    for (size_t i = 0; i < n; i++) {
        char name[32];

        snprintf(name, sizeof name, "player%zu", i + 1);
        TALLY_TRY(tally_game_add(game, name, 2, (size_t[]){d, 1}));
    }
    return TALLY_OK;
}

static void define(const tally_game *game, tally_graph *g, tally_node *const *w,
                   tally_node **loss)
{
    const quadratic *o = game->options;
    const size_t n = (size_t)o->players, d = (size_t)o->size;
    tally_node *v[TALLY_GAME_MOST];

    for (size_t i = 0; i < n; i++)
        v[i] = tally_sub(g, w[i],
                         tally_game_given(g, place(o, n, 0) + i * d, w[i]->shape));
    for (size_t i = 0; i < n; i++) {
        tally_node *pull = tally_times(g, v[i], 0.5);

        for (size_t j = 0; j < n; j++) {
            tally_shape square = tally_shape_of(2, (size_t[]){d, d});

            if (j == i) continue;
            tally_node *m = tally_game_given(g, place(o, i, j), square);
            pull = tally_add(g, pull,
                             tally_times(g, tally_matmul(g, m, v[j]), o->strength));
        }
        loss[i] = tally_sum_over(g, tally_mul(g, v[i], pull), TALLY_ALL);
    }
}

static double distance(const tally_game *game, const tally_real *w)
{
    const quadratic *o = game->options;
    const tally_real *center = game->given + place(o, (size_t)o->players, 0);
    double sum = 0;

    for (size_t i = 0; i < game->layout->length; i++)
        sum += pow((double)w[i] - (double)center[i], 2);
    return sqrt(sum);
}

const tally_game_ops tally_game_quadratic = {
    .about = {.name = "quadratic",
              .brief = "quadratic game: convex losses, coupled linearly to the other "
                       "players", //
              .paper = "",
              .options = options,
              .options_size = sizeof(quadratic),
              .brings = "rate=0.5"},
    .open = open,
    .define = define,
    .distance = distance,
};
