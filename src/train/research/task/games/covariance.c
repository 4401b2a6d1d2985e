/* covariance.c — a linear generator learns a covariance matrix against a discriminator.
 *
 *     min over V, max over W:   sum over i, j of W_ij (S - V V')_ij
 *
 * V makes samples V z of covariance V V'; W looks at squares alone.  Daskalakis, Ilyas,
 * Syrgkanis and Zeng, Training GANs with Optimism, 2017, arXiv:1711.00141; Schaefer and
 * Anandkumar 2019, arXiv:1905.12103, count the products that solvers need for it.  Here the
 * expectations are exact: S itself stands in the place of samples.  The distance is that of
 * V V' and S, as a share of S. */

#include "base/allocation.h"
#include "kernels/random/random.h"
#include "train/research/task/games/game.h"

#include <math.h>

typedef struct covariance {
    uint64_t size, seed;
} covariance;

static const tally_option options[] = {
    TALLY_OPTION(COUNT, covariance, size, "4", "[1, 1000]",
                 "dimension d of the d by d covariance matrix S"),
    TALLY_OPTION(COUNT, covariance, seed, "1", NULL, "of S"),
    TALLY_END,
};

/* S = U U' + I / 2,  U_ij ~ N(0, 1 / (2 d)): its values are near 1. */
static void fill(const covariance *o, double *u, tally_real *s)
{
    const size_t d = (size_t)o->size;

    for (size_t i = 0; i < d * d; i++) {
        double pair[2];

        tally_random_normal(o->seed, TALLY_FOR_GAMES, (uint64_t)1 << 32, i / 2, pair);
        u[i] = pair[i % 2] / sqrt(2 * (double)d);
    }
    for (size_t i = 0; i < d; i++)
        for (size_t j = 0; j < d; j++) {
            double sum = i == j ? 0.5 : 0;

            for (size_t k = 0; k < d; k++)
                sum += u[i * d + k] * u[j * d + k];
            s[i * d + j] = (tally_real)sum;
        }
}

static tally_status open(tally_game *game)
{
    const covariance *o = game->options;
    const size_t square[] = {(size_t)o->size, (size_t)o->size};
    TALLY_SCOPED double *u = tally_allocate(square[0] * square[0], sizeof *u);
    tally_real *s = tally_game_allocate_given(game, square[0] * square[0]);

    if (!u || !s) return TALLY_FAIL(MEMORY, "no memory for game covariance");
    fill(o, u, s);
    TALLY_TRY(tally_game_add(game, "generator", 2, square));
    return tally_game_add(game, "judge", 2, square);
}

static void define(const tally_game *game, tally_graph *g, tally_node *const *w,
                   tally_node **loss)
{
    tally_node *s = tally_game_given(g, 0, w[0]->shape);
    tally_node *error = tally_sub(g, s, tally_matmul_nt(g, w[0], w[0]));

    (void)game;
    loss[0] = tally_sum_over(g, tally_mul(g, w[1], error), TALLY_ALL);
}

/* V = I and W = 0: a generator with the right scale, and a neutral discriminator. */
static tally_status init(const tally_game *game, uint64_t seed, tally_real *w)
{
    const size_t d = (size_t)((const covariance *)game->options)->size;

    (void)seed;
    for (size_t i = 0; i < 2 * d * d; i++)
        w[i] = i < d * d && i / d == i % d ? 1 : 0;
    return TALLY_OK;
}

static double distance(const tally_game *game, const tally_real *v)
{
    const size_t d = (size_t)((const covariance *)game->options)->size;
    double wrong = 0, all = 0;

    for (size_t i = 0; i < d; i++)
        for (size_t j = 0; j < d; j++) {
            double made = 0, s = (double)game->given[i * d + j];

            for (size_t k = 0; k < d; k++)
                made += (double)v[i * d + k] * (double)v[j * d + k];
            wrong += (made - s) * (made - s);
            all += s * s;
        }
    return sqrt(wrong / all);
}

const tally_game_ops tally_game_covariance = {
    .about = {.name = "covariance",
              .brief = "a linear generator learns a covariance matrix against a "
                       "discriminator", //
              .paper = "Schaefer, Anandkumar 2019, arXiv:1905.12103",
              .options = options,
              .options_size = sizeof(covariance),
              .brings = "rate=0.2"},
    .opposed = true,
    .open = open,
    .define = define,
    .init = init,
    .distance = distance,
};
