/* game.h — the interface of a game solver, and the queries that it can make. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_GAMES_SOLVER_GAME_H
#define TALLY_TRAIN_RESEARCH_TASK_GAMES_SOLVER_GAME_H

#include "tally/run.h"

#include "kernels/linalg/solver.h"
#include "train/common/loop/loop.h"
#include "train/research/task/games/game.h"

typedef struct game_options {
    int solver;
    double tolerance;
    uint64_t products, basis, samples;
    double memory, epsilon, flops;
    char *player;
} game_options;

typedef struct game_loop game_loop;

typedef struct game_solver {
    const char *name;
    size_t gradients; /* in each step */
    /* It computes the whole update: the optimizer must be sgd, and the exchange
     * exact. */
    bool is_whole;
    const tally_slot *slots; /* its state, in l->state; NULL: none */
    /* Vectors of all weights that it works in, beside those of the loop. */
    size_t (*room)(const game_loop *l); /* NULL: 0 */
    /* l->d <- the direction for the optimizer: with sgd, w <- w - rate d. */
    tally_status (*direct)(game_loop *l);
} game_solver;

extern const game_solver game_gda, game_extragradient, game_optimistic, game_cgd,
    game_acgd, game_pcgd;

/* One rank's loop. */
struct game_loop {
    train_loop loop;
    tally_run *run; /* private to game.c; borrowed, as all but what is owned */
    tally_objective *net;
    const tally_state *state; /* the solver's slots */
    const game_options *o;
    const game_solver *solver;
    const tally_game *game;
    const tally_player *alone; /* the only player that is trained; NULL: all are */
    tally_samples s;
    const tally_real *at; /* the weights that a step begins with */
    tally_real *d;        /* owned: the result */
    tally_real *room;     /* owned: of the solver */
    size_t evaluations;   /* gradients of this step so far */
    size_t products;      /* of this step */
    double residual;      /* of the system that it solved; NAN: none */
    tally_sharded sum;    /* of products */
};

/* xi <- each player's gradient of its own loss at those weights, as the ranks agree on it by
 * the run's exchange.  Collective. */
tally_status game_gradient(game_loop *l, const tally_real *at, tally_real *xi);

/* to, over the span of player i <- sum over j != i of d2 loss_i / d w_i d w_j v_j at l->at,
 * of all ranks: the same bits on each.  Collective. */
tally_status game_mixed(game_loop *l, size_t i, const tally_real *v, tally_real *to);

/* samples.c: at the end of an epoch.  out: the run folder, or NULL.  Local. */
tally_status game_write_samples(game_loop *l, const char *out);

/* competitive.c: the step of two players who anticipate each other, with a learning
 * rate for each weight.  rate and xi cover all weights.  first: the initial guess
 * for player 0's system, then its solution.  l->d is in units of the step's learning
 * rate. */
tally_status game_compete(game_loop *l, const tally_real *rate, const tally_real *xi,
                          tally_real *first, tally_real *room);

/* The number of workspace vectors that it needs, with two for rate and xi. */
size_t game_compete_workspace(const game_loop *l);

#endif
