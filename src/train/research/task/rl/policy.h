/* policy.h — what the parts of trainer policy share: the players, the rollouts of a
 * step, and the queries about them.
 *
 * A sample is one time step; the episodes of this rank are stored one after another.
 * Vectors over the weights cover all players, and sums over ranks have the same bits on
 * each rank. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_RL_POLICY_H
#define TALLY_TRAIN_RESEARCH_TASK_RL_POLICY_H

#include "tally/collective.h"
#include "tally/run.h"

#include "base/allocation.h"
#include "train/common/learner/batch_statistics.h"
#include "train/research/task/rl/policy_network.h"

typedef struct policy_options {
    int solver, gradient;
    double rate, delta, damping, discount, lambda, deviation;
    double state_kernel, fisher_kernel, kernel_rate, epsilon, flops;
    uint64_t episodes, products, every, rank;
    char *hidden;
} policy_options;

/* What one player did. */
typedef struct policy_played {
    tally_real *observation; /* samples × observation size */
    tally_real *z;           /* samples × outputs, at the weights of the rollout */
    tally_real *dz;          /* workspace of the same size */
    double *action;          /* samples × width */
    double *earned;          /* one per sample */
    double *advantage;       /* one per sample: the advantage */
    double *weight;          /* workspace, one per sample */
    double *slope;           /* workspace, one per sample */
} policy_played;

/* Episodes that are being played, side by side. */
typedef struct policy_rollout {
    size_t *live, count;  /* which of them go on */
    tally_chance *chance; /* of each */
    size_t *length;       /* of each, so far */
    double *states;
    tally_real *observation, *z; /* of one player, in those that go on */
    double *earned, *actions;    /* of all players, in one */
} policy_rollout;

typedef struct policy policy;

/* g <- the gradient of each player's return by its own weights.  Collective. */
typedef tally_status policy_gradient(policy *p, tally_real *g);

/* A way to learn from the episodes of a step. */
typedef struct policy_solver {
    const char *name;
    /* Moves p->w.  Collective. */
    tally_status (*step)(policy *p);
    bool competes;   /* it needs two players */
    bool is_natural; /* it goes along F^-1 g */
    /* The divergence is that of whole episodes, and the value function also reads
     * the previous time step. */
    bool recalls;
} policy_solver;

struct policy {
    tally_comm *comm;
    policy_options o; /* those of the run, with what the environment brings */
    const policy_solver *solver;
    policy_gradient *gradient; /* --trainer.gradient */
    tally_environment environment;
    policy_net net[TALLY_PLAYERS_MOST]; /* one a player */
    size_t width;                       /* doubles of an action */
    size_t length;                      /* of vectors over the weights */
    tally_real *w;                      /* borrowed: the run's */
    tally_arena memory; /* owns the arrays below, and those of the processes */

    /* The episodes of this step: episode e has the samples [first[e], first[e + 1]). */
    size_t episodes, rows, *first;
    policy_played of[TALLY_PLAYERS_MOST];
    policy_rollout rollout;
    double all_rows, all_episodes; /* of all ranks */

    /* The results of the last step, over all ranks. */
    double earnings[TALLY_PLAYERS_MOST]; /* mean over episodes, without discount */
    double divergence; /* from the policies that played to those now */

    tally_real *room;               /* POLICY_VECTORS vectors over the weights */
    double *features;               /* workspace of advantage.c */
    double *others;                 /* workspace of mixed_derivatives.c */
    struct policy_process *process; /* one a player; NULL: Monte Carlo needs none */
    learner_peers peers;
    tally_sum sum;
    double exchanging; /* seconds in sums */
};

/* Workspace vectors.  A solver has its gradient in the first, and from then on owns
 * those up to POLICY_OWN; the others belong to the functions that it calls. */
enum {
    POLICY_BASIS = 20,
    POLICY_OWN = POLICY_BASIS + 4,
    POLICY_VECTORS = POLICY_OWN + 5
};

/* ---- episodes.c ---- */

/* Memory for as many episodes as this rank may have to play.  Local. */
tally_status policy_episodes_open(policy *p, size_t most);

/* One time step after another, for viewers: p->rollout has the states, and sample t of
 * of[] is time step t of the first episode.  Local. */
void policy_begin(policy *p, uint64_t seed, uint64_t first, size_t count);
tally_status policy_advance(policy *p);

/* Plays `count` episodes, numbered from `first`, by the weights w.  Local. */
tally_status policy_play(policy *p, uint64_t seed, uint64_t first, size_t count);

/* ---- advantage.c ---- */

/* Memory for that; local.  Then fills the advantages.  Collective. */
tally_status policy_advantages_open(policy *p);
tally_status policy_advantages(policy *p);

/* ---- episode_products.c: over the N samples of all ranks; s is the score function
 * ---- */

/* v[0..n) <- its sum over ranks, for a few numbers. */
tally_status policy_add_up(policy *p, double *v, size_t n);

/* g <- sum of weight s / N, where each player has weights in of[].weight.  Collective. */
tally_status policy_weigh(policy *p, tally_real *g);

/* of[player].slope <- <s, v>.  Local. */
tally_status policy_score_products(policy *p, size_t player, const tally_real *v);

/* product <- F v, where F is the Fisher information, a mean over samples.  damped:
 * the Hessian of the divergence in trust_region.c, plus damping v: F or, for solvers
 * that recall, its sum over an episode averaged over episodes.  Collective. */
tally_status policy_fisher(policy *p, const tally_real *v, tally_real *product);
tally_status policy_damped(void *p, const tally_real *v, tally_real *product);

/* ---- estimates of a gradient, one a file ---- */

policy_gradient policy_monte_carlo, policy_quadrature, policy_uncertain;

/* The Gaussian processes of the last two, for at most `rows` samples.  They keep their
 * hyperparameters in `state`.  Local. */
tally_status policy_processes_open(policy *p, size_t rows, uint64_t seed,
                                   tally_state *state);
void policy_processes_close(policy *p);

/* After policy_uncertain: scales each direction of a step d by its certainty.  Local. */
void policy_scale_by_certainty(const policy *p, tally_real *d);

/* ---- trust_region.c ---- */

/* d <- about F^-1 g, as long as a divergence of delta allows.  Collective. */
tally_status policy_natural(policy *p, const tally_real *g, tally_real *d);

/* w <- w + d / 2^k for the least k with which the divergence is at most delta and no player
 * loses; where there is none w stays.  All ranks take one decision.  Collective. */
tally_status policy_search(policy *p, const tally_real *d);

/* w <- w + times d; then the divergence is measured.  Collective. */
tally_status policy_move(policy *p, double times, const tally_real *d);

/* ---- mixed_derivatives.c ---- */

/* product <- D v, where row i of D holds the mixed second derivatives of player i's
 * return, by its own weights and by those of the others.  Collective. */
tally_status policy_mixed(policy *p, const tally_real *v, tally_real *product);

/* ---- solvers, one a file ---- */

tally_status policy_trpo_step(policy *p); /* also that of gtrpo */

extern const policy_solver policy_pg, policy_npg, policy_trpo, policy_gtrpo,
    policy_copg, policy_trcopo;

#endif
