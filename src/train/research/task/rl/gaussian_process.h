/* gaussian_process.h — the Gaussian process of Bayesian quadrature, in weight space.
 *
 * Both kernels have finite rank, k(z, z') = <x(z), x(z')>, so the process is a Bayesian
 * linear regression on STATE_BASIS + rank values x per sample.  Its sums over samples are
 * all that ranks share. */

#ifndef TALLY_TRAIN_RESEARCH_TASK_RL_GAUSSIAN_PROCESS_H
#define TALLY_TRAIN_RESEARCH_TASK_RL_GAUSSIAN_PROCESS_H

#include "train/research/task/rl/policy.h"

enum {
    STATE_FEATURES = 4, /* outputs of the feature network */
    STATE_WAVES = 16,   /* basis functions for each of them */
    STATE_BASIS = STATE_FEATURES * STATE_WAVES,
    FISHER_RANK_MOST = 64,
    GP_BASIS_MOST = STATE_BASIS + FISHER_RANK_MOST
};

/* The hyperparameters of a process: these logarithms, then the feature network. */
enum { GP_LOG_NOISE, GP_LOG_LENGTH, GP_SCALARS = GP_LOG_LENGTH + STATE_FEATURES };

typedef struct state_kernel {
    tally_layout layout; /* of the hyperparameters */
    policy_net net;
    tally_real *input;                 /* samples × (observation size + 1) */
    tally_real *z, *dz;                /* samples × STATE_FEATURES, before the tanh */
    double *sums;                      /* 2 per input */
    double amplitude[STATE_BASIS];     /* of each basis function */
    double by_log_length[STATE_BASIS]; /* the derivative of its logarithm */
} state_kernel;

/* The top eigenpairs of a player's Fisher information. */
typedef struct fisher_kernel {
    tally_span span; /* of the player's weights */
    size_t rank;
    double value[FISHER_RANK_MOST]; /* ascending */
    tally_real *vectors;            /* rank × span.count */
    tally_real *x;                  /* samples × rank */
} fisher_kernel;

/* The Gaussian process of one player.  Its arrays are in the policy's arena, except theta. */
typedef struct policy_process {
    state_kernel state;
    fisher_kernel fisher;
    /* theta is in the run's state: the hyperparameters, Adam's two moments, and its step. */
    tally_real *theta;
    tally_real *slope;     /* the gradient of log_likelihood by theta */
    double *sums;          /* workspace of the same length */
    double scale;          /* the root mean square of the advantages */
    double noise;          /* sigma^2, for advantages of scale 1 */
    double log_likelihood; /* per sample */
    /* With n = STATE_BASIS + rank: the posterior of the coefficients has this mean, and
     * the covariance noise * inverse (n × n). */
    double mean[GP_BASIS_MOST], inverse[GP_BASIS_MOST * (GP_BASIS_MOST + 1) + 1];
    /* uncertainty_aware.c: directions in the basis fisher.vectors, and their factors. */
    double direction[FISHER_RANK_MOST * FISHER_RANK_MOST], factor[FISHER_RANK_MOST];
} policy_process;

/* ---- state_kernel.c ---- */

/* rows: the most samples of this rank.  Must be closed also after a failure.  Local. */
tally_status state_kernel_open(state_kernel *k, tally_arena *a, size_t sees,
                               size_t rows);
void state_kernel_close(state_kernel *k);
tally_status state_kernel_init(const state_kernel *k, uint64_t seed, tally_real *theta);

/* Computes the features of the player's samples.  Collective. */
tally_status state_kernel_prepare(state_kernel *k, policy *p, size_t player,
                                  const tally_real *theta);

/* x[0..STATE_BASIS) <- the basis functions at a sample. */
void state_kernel_basis(const state_kernel *k, size_t row, double *x);

/* Backpropagates dx, a gradient by that x, to k->dz and adds to that by the logarithms of
 * the length scales. */
void state_kernel_pull_back(state_kernel *k, size_t row, const double *dx,
                            double *by_log_length);

/* ---- fisher_kernel.c ---- */

/* Fills k from the Krylov space of g, a vector over all weights.  Collective. */
tally_status fisher_kernel_prepare(fisher_kernel *k, policy *p, size_t player,
                                   const tally_real *g);

/* ---- gaussian_process.c ---- */

/* Conditions the player's process on its advantages, and fills `slope`.  Its Fisher
 * kernel is prepared.  Collective. */
tally_status policy_process_fit(policy *p, size_t player);

/* One step of Adam up the marginal likelihood of the last fit.  Local. */
void policy_process_learn(const policy *p, size_t player);

#endif
