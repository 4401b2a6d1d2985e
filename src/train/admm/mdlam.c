/* mdlam.c — mDLAM: activations in boxes, momentum, and never a step up.
 *
 *     min  F = R(z_L) + mu/2 sum |W_l|^2 + rho/2 sum |z_l - W_l a_{l-1} - b_l|^2
 *     subject to  |a_l - f(z_l)| <= eps, entry by entry (l < L);  no duals
 *
 *     s_{k+1} = (1 + sqrt(1 + 4 s_k^2)) / 2,  omega = (s_k - 1) / s_{k+1},  s_0 = 0
 *     for x in W_l, a_l:  from xbar = x + omega (x - the x before);
 *                         if F does not fall, again from x
 *     for l = 1 .. L:
 *     W_l <- (theta Wbar - G) / (theta + mu),
 *            G = rho (Wbar a_{l-1} + b_l - z_l) a_{l-1}'
 *     b_l <- b_l + mean over samples of z_l - W_l a_{l-1} - b_l
 *     z_l <- the point nearest W_l a_{l-1} + b_l where f(z) is within eps of a_l
 *     z_L <- argmin R(z) + rho/2 |z - W_L a_{L-1} - b_L|^2
 *     a_l <- abar - g / tau, within eps of f(z_l),
 *            g = rho W_{l+1}' (W_{l+1} abar + b_{l+1} - z_{l+1})
 *
 *     eps <- max(eps / 2, eps_least) after each sweep, where it starts wider: F may
 *            rise as long as boxes shrink (the released code starts with eps = 100)
 *
 * Wang, Zhao et al., Accelerated Gradient-free Neural Network Training by Multi-convex
 * Alternating Optimization, 2018, arXiv:1811.04187.  b and z are exact minimisers,
 * which momentum does not change.  The released code overwrites the old W before it
 * extrapolates: it never accelerates; this does.  When eps has shrunk the a before may
 * lie outside its box: then the new one is taken without comparing.
 * Eight products of 2 n n_l n_{l-1} a layer, up to twice that with the fallback; a_l is
 * p of layer l + 1. */

#include "train/admm/admm.h"

#include <math.h>
#include <string.h>

static void open(admm *a)
{
    for (size_t i = 0; i < a->count; i++) {
        admm_layer *l = &a->layers[i];

        l->old_w = admm_keep_replicated(a, "old_w", l->index, l->in * l->out);
        l->last_w = admm_room(a, l->in * l->out);
        l->last_y = admm_room(a, a->n * l->out);
        if (i == 0) continue;
        l->old_p = admm_keep(a, "old_a", i, a->n * l->in);
        l->last_p = admm_room(a, a->n * l->in);
        l->low = admm_room(a, a->n * l->in);
        l->high = admm_room(a, a->n * l->in);
    }
    a->scalars->s = 0;
    a->scalars->eps = a->o->eps;
}

/* The terms of F that hold W_l or a_{l-1}. */
static tally_status terms_of(admm *a, const admm_layer *l, double *f)
{
    double fit = admm_fit(a, l);

    TALLY_TRY(admm_sum_team(a, &fit, 1));
    *f = a->scalars->rho / 2 * fit;
    if (a->o->mu > 0) *f += a->o->mu / 2 * admm_dot(l->w, l->w, l->in * l->out);
    return TALLY_OK;
}

/* W_l or a_{l-1}: its values, those of the iteration before, and room to come back to. */
typedef struct block {
    tally_real *x, *old, *last;
    size_t count;
    tally_status (*move)(admm *a, admm_layer *l);
} block;

/* Moves from x + omega (x - old); if F does not fall and x is feasible, again from x. */
static tally_status accelerate(admm *a, admm_layer *l, block b, bool feasible)
{
    const tally_real omega = (tally_real)a->scalars->omega;
    size_t x = b.count * sizeof *b.x, y = a->n * l->out * sizeof *l->y;
    double before, after;

    TALLY_TRY(terms_of(a, l, &before));
    memcpy(b.last, b.x, x);
    memcpy(l->last_y, l->y, y);
    for (size_t i = 0; i < b.count; i++)
        b.x[i] += omega * (b.x[i] - b.old[i]);
    admm_product(a, l);
    TALLY_TRY(b.move(a, l));
    TALLY_TRY(terms_of(a, l, &after));
    if (feasible && after >= before) {
        memcpy(b.x, b.last, x);
        memcpy(l->y, l->last_y, y);
        TALLY_TRY(b.move(a, l));
    }
    memcpy(b.old, b.last, x);
    return TALLY_OK;
}

static tally_status move_w(admm *a, admm_layer *l)
{
    return admm_move_weights(a, (admm_layers){&l, 1}, a->scalars->rho, NULL, true);
}

static tally_status update_w(admm *a, admm_layer *l)
{
    admm_solve_for(a, "W", l);
    return accelerate(a, l, (block){l->w, l->old_w, l->last_w, l->in * l->out, move_w},
                      true);
}

/* The ends of { z : f(z) <= top } and { z : f(z) >= bottom }; f does not fall. */
static tally_real highest(tally_real top, tally_real slope)
{
    if (top >= 0) return top;
    return slope > 0 ? top / slope : 0;
}

static tally_real lowest(tally_real bottom, tally_real slope)
{
    if (bottom > 0) return bottom;
    return slope > 0 ? bottom / slope : -(tally_real)INFINITY;
}

static void update_z(admm *a, admm_layer *l)
{
    tally_real eps = (tally_real)a->scalars->eps;

    admm_solve_for(a, "z", l);
    if (l->index == a->count) {
        admm_solve_output(a, l, a->scalars->rho, NULL);
        return;
    }
    for (size_t i = 0; i < a->n; i++)
        for (size_t j = 0; j < l->out; j++) {
            size_t k = i * l->out + j;
            tally_real m = l->y[k] + l->b[j], it = l->p_above[k];
            tally_real low = lowest(it - eps, l->f.slope);
            tally_real high = highest(it + eps, l->f.slope);

            l->z[k] = m > high ? high : m < low ? low : m;
        }
}

static tally_status move_a(admm *a, admm_layer *above)
{
    const admm_bound box = {.low = above->low, .high = above->high};

    admm_residual(a, above, a->scalars->rho, NULL);
    memset(above->g, 0, a->n * above->in * sizeof *above->g);
    return admm_move_input(a, above, a->scalars->rho, 0, &box);
}

/* above->low, high <- the box around f(z_l); *inside: a_l lies in it, on every rank. */
static tally_status set_box(admm *a, const admm_layer *l, admm_layer *above,
                            bool *inside)
{
    tally_real eps = (tally_real)a->scalars->eps, slack = eps * (1 + (tally_real)1e-5);
    double outside = 0;

    for (size_t i = 0; i < a->n * l->out; i++) {
        tally_real f = admm_apply(l, l->z[i]);

        above->low[i] = f - eps;
        above->high[i] = f + eps;
        outside += above->p[i] < f - slack || above->p[i] > f + slack;
    }
    TALLY_TRY(admm_sum_team(a, &outside, 1));
    *inside = outside < 1;
    return TALLY_OK;
}

static tally_status update_a(admm *a, const admm_layer *l, admm_layer *above)
{
    const block b = {above->p, above->old_p, above->last_p, a->n * above->in, move_a};
    bool inside = false;

    admm_solve_for(a, "a", l);
    TALLY_TRY(set_box(a, l, above, &inside));
    return accelerate(a, above, b, inside);
}

/* Before the first iteration there is no other point to extrapolate from. */
static void remember_start(admm *a)
{
    for (size_t i = 0; i < a->count; i++) {
        admm_layer *l = &a->layers[i];

        memcpy(l->old_w, l->w, l->in * l->out * sizeof *l->w);
        if (i > 0) memcpy(l->old_p, l->p, a->n * l->in * sizeof *l->p);
    }
}

static tally_status iterate(admm *a, uint64_t iteration)
{
    admm_scalars *k = a->scalars;
    double next = (1 + sqrt(1 + 4 * k->s * k->s)) / 2;

    (void)iteration;
    if (k->s <= 0) remember_start(a);
    k->omega = (k->s - 1) / next;
    for (size_t i = 0; i < a->count; i++) {
        admm_layer *l = &a->layers[i];

        TALLY_TRY(update_w(a, l));
        TALLY_TRY(admm_update_bias(a, l, 1, NULL));
        update_z(a, l);
        if (i + 1 < a->count) TALLY_TRY(update_a(a, l, l + 1));
    }
    k->s = next;
    k->eps = fmax(k->eps / 2, fmin(a->o->eps_least, k->eps));
    return TALLY_OK;
}

static void measure(admm *a, const admm_layer *l, admm_terms *t)
{
    t->fit = admm_fit(a, l);
    t->ridge = admm_ridge(a, l);
    if (l->index == a->count) {
        t->risk = admm_risk(a, l);
        return;
    }
    for (size_t i = 0; i < a->n * l->out; i++) {
        double f = (double)admm_apply(l, l->z[i]);
        double away = fabs((double)l->p_above[i] - f);

        if (away > t->residual) t->residual = away;
    }
}

static double objective(const admm *a, const admm_terms *t)
{
    return t->risk + a->scalars->rho / 2 * t->fit + a->o->mu / 2 * t->ridge;
}

/* Any rho, while the boxes stay as wide as they are. */
static bool descends(const admm *a)
{
    return a->scalars->eps <= a->o->eps_least && a->o->variant == ADMM_SPEC;
}

const admm_method admm_mdlam = {
    .name = "mdlam",
    .defaults = {.nu = 0.001, .rho = 0.001, .mu = 0.05, .deviation = 0.1, .first = 0},
    .sequential = true,
    .sweeps = 8.0 / 4,
    .residual_is_most = true,
    .open = open,
    .weight_updates = 1,
    .scalar_sums = 6,
    .iterate = iterate,
    .measure = measure,
    .lagrangian = objective,
    .objective = objective,
    .descends = descends,
};
