/* altmin.c — plain alternating minimization: one block of variables after another.
 *
 *     min  F = R(z_L) + mu/2 sum |W_l|^2 + nu/2 sum |z_l - W_l a_{l-1} - b_l|^2
 *              + nu/2 sum_{l<L} |a_l - f(z_l)|^2
 *
 *     for l = L .. 1, with e_l = W_l a_{l-1} + b_l - z_l:
 *     a_l <- a_l - g / tau,    g = nu W_{l+1}' e_{l+1} + nu (a_l - f(z_l))       (l < L)
 *     z_l <- argmin (z - W_l a_{l-1} - b_l)^2 + (a_l - f(z))^2                   (l < L)
 *     z_L <- argmin R(z) + nu/2 |z - W_L a_{L-1} - b_L|^2
 *     b_l <- b_l - mean over samples of e_l
 *     W_l <- W_l - G / theta,  G = nu e_l a_{l-1}' + mu W_l
 *
 * Zeng, Lau, Lin and Yao, Global Convergence of Block Coordinate Descent in Deep
 * Learning, 2019, arXiv:1803.00225, in the three-splitting form.  z and b are exact
 * minimizers; a and W are minimized along their gradients, which needs no matrix
 * inverse.  No update raises F, for any nu.  dlADMM adds a dual variable and a forward
 * sweep to this, mDLAM momentum and box constraints.  Unlike the paper, it has biases and
 * cross-entropy, and no proximal terms.
 *
 * Four products of 2 n n_l n_{l-1} a layer.  a_l is p of layer l + 1. */

#include "train/admm/admm.h"

static tally_status iterate(admm *a, uint64_t iteration)
{
    const double nu = a->scalars->nu;

    for (size_t i = 0; i < a->count; i++)
        if (iteration % a->o->refresh == 0) admm_product(a, &a->layers[i]);
    for (size_t i = a->count; i-- > 0;) {
        admm_layer *l = &a->layers[i];

        if (i + 1 < a->count) TALLY_TRY(admm_move_activation(a, l, nu, NULL));
        admm_update_z(a, l, nu, NULL);
        TALLY_TRY(admm_update_bias(a, l, 1, NULL));
        TALLY_TRY(admm_update_weights(a, l, nu, NULL, false));
    }
    return TALLY_OK;
}

static void measure(admm *a, const admm_layer *l, admm_terms *t)
{
    t->fit = admm_fit(a, l);
    t->ridge = admm_ridge(a, l);
    if (l->index == a->count) t->risk = admm_risk(a, l);
    if (l->index < a->count) t->activation = admm_activation_gap(a, l, l->p_above);
    t->residual = t->fit + t->activation;
}

static bool descends(const admm *a)
{
    return a->o->variant == ADMM_SPEC;
}

const admm_method admm_altmin = {
    .name = "altmin",
    .defaults = {.nu = 0.01, .rho = 0, .mu = 0, .deviation = 0, .first = 0},
    .sequential = true,
    .sweeps = 1,
    .weight_updates = 1,
    .scalar_sums = 2,
    .iterate = iterate,
    .measure = measure,
    .lagrangian = admm_objective,
    .objective = admm_objective,
    .descends = descends,
};
