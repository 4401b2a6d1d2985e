/* game.h — a game as an objective, and the products that solvers ask of it. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_GAMES_GAME_H
#define TALLY_TRAIN_RESEARCH_TASK_GAMES_GAME_H

#include "tally/game.h"
#include "tally/model.h"
#include "tally/objective.h"

#include "base/option.h"

/* The range of an option that is the model of the player of its name. */
#define GAME_MODEL TALLY_RANGE_MODEL

#define GAME(name) extern const tally_game_ops tally_game_##name;
#include "train/research/task/games/list.def"
#undef GAME

/* The input slots of a pass, numbered like a network's where they are the same. */
enum { GAME_SAMPLES, GAME_WEIGHTS, GAME_DIRECTION, GAME_NOISE = 5, GAME_GIVEN };

/* *ops <- the table that a spec names. */
tally_status tally_game_find(const char *spec, const tally_game_ops **ops);

/* Whether the solver that the game asks for computes whole updates from exact gradients. */
bool tally_game_solver_is_whole(const tally_game_ops *game);

/* Ends the player that has begun, and begins one of this name: for open, where tensors are
 * not added by tally_game_add. */
tally_status tally_game_begin_player(tally_game *game, const char *name);

/* The tensors that were added since belong to the last player. */
void tally_game_end_player(tally_game *game);

/* Opens the game `spec` as f.  Its gradient is each player's gradient of its own
 * loss, and its score the first player's loss.  s: borrowed; NULL for a game without
 * data.  batch: samples in one pass.  Local. */
tally_status tally_game_open(tally_objective *f, const char *spec,
                             const tally_source *s, size_t batch);

/* The game that f is; NULL: none. */
const tally_game *tally_game_of(const tally_objective *f);

/* to, over the span of player i <- how i's gradient of its own loss moves when the others'
 * weights move along v: the sum over j != i of d2 loss_i / d w_i d w_j v_j.  Weighted as
 * gradients are: those of all ranks add up to that of the mean.  Local. */
tally_status tally_game_mixed(tally_objective *f, size_t i, const tally_real *w,
                              tally_samples s, const tally_real *v, tally_real *to);

/* Whether a player makes samples. */
bool tally_game_draws(const tally_game *game);

/* x <- samples number first, first + 1, ... of those that a player makes, count × features:
 * the same ones for the same weights and seed.  Local. */
tally_status tally_game_draw(tally_objective *f, const tally_real *w, uint64_t first,
                             size_t count, tally_real *x);

/* For open: game->given <- `count` zeros, which are returned and later freed with the game.
 * NULL: no memory. */
tally_real *tally_game_allocate_given(tally_game *game, size_t count);

/* The node of a tensor in an input slot that holds a flat vector. */
tally_node *tally_game_tensor(tally_graph *g, size_t slot, const tally_tensor *t);

/* Initializes the layers of one player's network, and leaves the rest of w alone. */
tally_status tally_game_init_net(const tally_net *net, uint64_t seed, tally_real *w);

/* Renames the tensors from `first` on: "dense1.weight" becomes "PLAYER.dense1.weight". */
void tally_game_prefix_tensors(tally_layout *layout, size_t first, const char *player);

#endif
