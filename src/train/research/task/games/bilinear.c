/* bilinear.c — the smallest game in which gradient descent-ascent diverges.
 *
 *     min over x, max over y:   a <x, y>
 *
 * Its only equilibrium is 0.  Plain descent and ascent spiral outwards at any rate, faster
 * for larger a; competitive gradients come nearer by 1 / sqrt(1 + rate^2 a^2) a step.
 * Schaefer and Anandkumar, Competitive Gradient Descent, 2019, arXiv:1905.12103. */

#include "kernels/vector/dot.h"
#include "train/research/task/games/game.h"

#include <math.h>

typedef struct bilinear {
    double strength;
    uint64_t size;
} bilinear;

static const tally_option options[] = {
    TALLY_OPTION(REAL, bilinear, strength, "1", "(0, 1e6]",
                 "a: strength of the interaction"),
    TALLY_OPTION(COUNT, bilinear, size, "1", "[1, 1e9]",
                 "number of parameters per player"),
    TALLY_END,
};

static tally_status open(tally_game *game)
{
    const bilinear *o = game->options;
    const size_t size = (size_t)o->size;

    TALLY_TRY(tally_game_add(game, "x", 1, &size));
    return tally_game_add(game, "y", 1, &size);
}

static void define(const tally_game *game, tally_graph *g, tally_node *const *w,
                   tally_node **loss)
{
    const bilinear *o = game->options;
    tally_node *product = tally_sum_over(g, tally_mul(g, w[0], w[1]), TALLY_ALL);

    loss[0] = tally_times(g, product, o->strength);
}

static double distance(const tally_game *game, const tally_real *w)
{
    return sqrt(tally_dot(w, w, game->layout->length));
}

const tally_game_ops tally_game_bilinear = {
    .about = {.name = "bilinear",
              .brief = "bilinear zero-sum game: x minimizes a x y, and y maximizes it",
              .paper = "Schaefer, Anandkumar 2019, arXiv:1905.12103",
              .options = options,
              .options_size = sizeof(bilinear),
              .brings = "rate=0.2"},
    .opposed = true,
    .open = open,
    .define = define,
    .distance = distance,
};
