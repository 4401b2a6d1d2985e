/* game.h — differentiable games, such as GANs: each player has its own weights, and a
 * loss that depends on the weights of all players.
 *
 * A game is one constant table.  This is the bilinear game min_x max_y x y:
 *
 *     static tally_status open(tally_game *game)
 *     {
 *         TALLY_TRY(tally_game_add(game, "x", 1, (size_t[]){1}));
 *         return tally_game_add(game, "y", 1, (size_t[]){1});
 *     }
 *
 *     static void define(const tally_game *game, tally_graph *g, tally_node *const *w,
 *                        tally_node **loss)
 *     {
 *         loss[0] = tally_mul(g, w[0], w[1]);
 *     }
 *
 *     static const tally_game_ops product = {
 *         .about = {"product", "the bilinear game min_x max_y x y", ""},
 *         .opposed = true, .open = open, .define = define};
 *
 * tally_register_game(&product) makes it a choice of --game, for --trainer game.  The
 * derivatives that solvers need come from automatic differentiation. */

#ifndef TALLY_GAME_H
#define TALLY_GAME_H

#include "tally/graph.h"
#include "tally/source.h"

#ifdef __cplusplus
extern "C" {
#endif

enum { TALLY_GAME_MOST = 16 };

typedef struct tally_game tally_game;

typedef struct tally_game_ops {
    tally_about about;
    /* A two-player zero-sum game: loss[1] is -loss[0], and define sets only loss[0]. */
    bool opposed;
    bool reads;         /* uses batches of --data, from game->source */
    const char *solver; /* default; NULL: cgd if `opposed`, else pcgd */
    /* Declares each player's tensors with tally_game_add. */
    tally_status (*open)(tally_game *game);
    /* loss[i] <- the scalar that player i minimizes, summed over the batch if the game
     * reads data. w[k] is the k-th declared tensor. */
    void (*define)(const tally_game *game, tally_graph *g, tally_node *const *w,
                   tally_node **loss);
    /* Optional: the initial weights, which are otherwise normally distributed. */
    tally_status (*init)(const tally_game *game, uint64_t seed, tally_real *w);
    /* Optional: the distance of w from a Nash equilibrium. */
    double (*distance)(const tally_game *game, const tally_real *w);
    /* Optional: the generator's output, samples × features, computed from noise. */
    tally_node *(*draw)(const tally_game *game, tally_graph *g, tally_node *const *w);
    void (*close)(tally_game *game); /* optional; also called after a failed open */
} tally_game_ops;

typedef struct tally_player {
    char name[32];
    size_t first_tensor, tensors;
    tally_span span; /* its slice of the flat vector */
} tally_player;

struct tally_game {
    const tally_game_ops *ops;
    void *options;              /* owned */
    const tally_source *source; /* borrowed; NULL: no data */
    tally_layout *layout; /* the weights of all players, one player after another */
    size_t count;         /* of players */
    tally_player player[TALLY_GAME_MOST];
    size_t noise;            /* set by open: the noise dimension of a sample */
    const tally_real *given; /* set by open: constants for define; borrowed */
    void *inner;
};

/* Appends the tensor "x.weight" to player "x". A player's first tensor creates the
 * player. */
TALLY_API tally_status tally_game_add(tally_game *game, const char *name,
                                      size_t dimensions, const size_t *shape);

/* For define: the batch, and game->noise standard normal values per sample, drawn anew
 * in each step. */
TALLY_API tally_node *tally_game_samples(const tally_game *game, tally_graph *g);
TALLY_API tally_node *tally_game_noise(const tally_game *game, tally_graph *g);

/* Returns a node for game->given + offset, such as the matrix of a quadratic game; for use in
 * `define`. */
TALLY_API tally_node *tally_game_given(tally_graph *g, size_t offset, tally_shape s);

TALLY_API tally_status tally_register_game(const tally_game_ops *ops);

#ifdef __cplusplus
}
#endif
#endif
