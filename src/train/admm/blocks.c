/* blocks.c — descent along one block of variables, all others held.
 *
 *     h(x + d) = h(x) + <g, d> + Q(d) / 2      every block's objective is quadratic, so
 *     x <- x - g / tau,  Q(d) <= tau |d|^2     is the papers' h(x+) <= h + <g, d> +
 *                                              tau / 2 |d|^2, without its cancellation
 *
 *     exact     tau = Q(g) / |g|^2: the best step along g, which meets the test with
 *               equality
 *     double    tau = 2^-10, doubled until it meets the test, as the reference values
 *               have it
 *     released  tau = 20, doubled; after 11 doublings the block stays where it is
 *
 * Wang et al., Towards Quantized Model Parallelism for Graph-Augmented MLPs Based on
 * Gradient-Free ADMM Framework, 2021, arXiv:2105.09837, section III.  W p is kept: both
 * products that a step needs also say how W p changes, so an iteration of a layer takes
 * four products of 2 n in out operations and no fifth.
 *
 * Scalars are double sums of eight lanes: the same bits for the same rows, whatever the
 * layers' ranks.  With a team the lanes' sums are added in the order of its ranks. */

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "train/admm/admm.h"

#include <math.h>
#include <string.h>

/* The start of a->r <- the residual of these rows. */
static void find_residual(admm *a, const admm_layer *l, double scale,
                          const tally_real *minus, tally_span rows)
{
    const admm_loops *loops = admm_loops_used();
    const size_t at = rows.first * l->out;

    loops->residual((admm_size){rows.count, l->out}, (tally_real)scale, l->y + at, l->b,
                    l->z + at, a->r);
    if (minus) loops->add(rows.count * l->out, -1, minus + at, a->r);
}

void admm_residual(admm *a, const admm_layer *l, double scale, const tally_real *minus)
{
    find_residual(a, l, scale, minus, (tally_span){0, a->n});
}

void admm_product(const admm *a, const admm_layer *l)
{
    tally_gemm_nt((tally_product){a->n, l->out, l->in}, l->p, l->w, false, l->y);
}

void admm_pull_back(admm *a, const admm_layer *l, tally_span rows, tally_real *g)
{
    find_residual(a, l, a->scalars->nu, NULL, rows);
    tally_gemm_nn((tally_product){rows.count, l->in, l->out}, a->r, l->w, false, g);
}

tally_status admm_round(admm *a, tally_real *v, size_t count)
{
    return tally_codec_round(&a->grid, (tally_piece){.count = count}, v, a->codes);
}

/* x <- x + factor d */
static void add(size_t n, double factor, const tally_real *d, tally_real *x)
{
    admm_loops_used()->add(n, (tally_real)factor, d, x);
}

/* ---- p of pdADMM, a of dlADMM and mDLAM ---- */

/* l->trial <- bound(x - g / tau) - x */
static tally_status try_bound(admm *a, const admm_layer *l, const admm_bound *bound,
                              double tau)
{
    size_t n = a->n * l->in;
    tally_real f = (tally_real)(1 / tau), *d = l->trial;

    for (size_t i = 0; i < n; i++)
        d[i] = l->p[i] - f * l->g[i];
    if (bound->grid) TALLY_TRY(admm_round(a, d, n));
    for (size_t i = 0; !bound->grid && i < n; i++)
        d[i] = d[i] < bound->low[i]    ? bound->low[i]
               : d[i] > bound->high[i] ? bound->high[i]
                                       : d[i];
    for (size_t i = 0; i < n; i++)
        d[i] -= l->p[i];
    return TALLY_OK;
}

/* sums: |d|^2 and |W d|^2 of this rank's rows, and l->gw <- W d; d is g or a trial. */
static tally_status measure_move(admm *a, const admm_layer *l, const admm_bound *bound,
                                 double sums[2])
{
    const tally_real *d = l->phase == ADMM_TRIAL ? l->trial : l->g;

    if (l->phase == ADMM_TRIAL) TALLY_TRY(try_bound(a, l, bound, l->tau));
    tally_gemm_nt((tally_product){a->n, l->out, l->in}, d, l->w, false, l->gw);
    admm_two_dots((admm_factors){d, d, a->n * l->in},
                  (admm_factors){l->gw, l->gw, a->n * l->out}, sums);
    return TALLY_OK;
}

/* square: |g|^2; curvature: Q(g).  With a bound, that step is the first trial. */
static void take_gradient_step(admm *a, admm_layer *l, bool bounded, double square,
                               double curvature)
{
    l->tau = admm_step(a, square > 0 ? curvature / square : 0);
    l->phase = bounded && !isinf(l->tau) ? ADMM_TRIAL : ADMM_MOVED;
    if (bounded || isinf(l->tau)) return;
    l->moved = square / (l->tau * l->tau);
    add(a->n * l->in, -1 / l->tau, l->g, l->p);
    admm_move_product(a, l, -1 / l->tau);
}

/* The step depends on d, and d on the step: each trial is measured.  A move of nothing
 * meets the test, so the trials end.  An exact step meets it with equality, which
 * rounding must not turn into half a step. */
static tally_status judge_trial(admm *a, admm_layer *l, const admm_bound *bound,
                                double square, double curvature)
{
    double limit = a->o->variant == ADMM_RELEASED ? ldexp(20, 11) : (double)INFINITY;

    if (!(curvature <= l->tau * square * (1 + 1e-6))) {
        if (l->tau < limit)
            l->tau *= 2;
        else
            l->phase = ADMM_MOVED;
        return TALLY_OK;
    }
    l->phase = ADMM_MOVED;
    l->moved = square;
    add(a->n * l->in, 1, l->trial, l->p);
    admm_move_product(a, l, 1);
    /* x + (level - x) may be off by a rounding; what travels is the level. */
    return bound->grid ? admm_round(a, l->p, a->n * l->in) : TALLY_OK;
}

/* One sum over the team for all layers that have not moved; *count: how many they were. */
static tally_status descend_once(admm *a, admm_layers layers, double scale, double pull,
                                 const admm_bound *bound, size_t *count)
{
    double *sums = a->column;

    *count = 0;
    for (size_t i = 0; i < layers.count; i++)
        if (layers.at[i]->phase != ADMM_MOVED)
            TALLY_TRY(measure_move(a, layers.at[i], bound, sums + 2 * (*count)++));
    if (*count) TALLY_TRY(admm_sum_team(a, sums, 2 * *count));
    for (size_t i = 0; i < layers.count; i++) {
        admm_layer *l = layers.at[i];

        if (l->phase == ADMM_MOVED) continue;
        double curvature = scale * sums[1] + pull * sums[0];

        if (l->phase == ADMM_CURVATURE)
            take_gradient_step(a, l, bound != NULL, sums[0], curvature);
        else
            TALLY_TRY(judge_trial(a, l, bound, sums[0], curvature));
        sums += 2;
    }
    return TALLY_OK;
}

tally_status admm_descend_inputs(admm *a, admm_layers layers, double scale, double pull,
                                 const admm_bound *bound)
{
    bool exact = a->o->step == ADMM_EXACT && a->o->variant == ADMM_SPEC;

    for (size_t i = 0; i < layers.count; i++) {
        layers.at[i]->phase = bound && !exact ? ADMM_TRIAL : ADMM_CURVATURE;
        layers.at[i]->tau = a->o->variant == ADMM_RELEASED ? 20 : 0x1p-10;
    }
    for (size_t count = layers.count; count > 0;)
        TALLY_TRY(descend_once(a, layers, scale, pull, bound, &count));
    return TALLY_OK;
}

tally_status admm_move_input(admm *a, admm_layer *l, double scale, double pull,
                             const admm_bound *bound)
{
    tally_gemm_nn((tally_product){a->n, l->in, l->out}, a->r, l->w, true, l->g);
    return admm_descend_inputs(a, (admm_layers){&l, 1}, scale, pull, bound);
}

tally_status admm_move_activation(admm *a, admm_layer *l, double scale,
                                  const tally_real *minus)
{
    admm_layer *above = l + 1;
    const tally_real nu = (tally_real)a->scalars->nu;

    admm_solve_for(a, "a", l);
    admm_residual(a, above, scale, minus);
    for (size_t i = 0; i < a->n * l->out; i++)
        above->g[i] = nu * (above->p[i] - admm_apply(l, l->z[i]));
    return admm_move_input(a, above, scale, a->scalars->nu, NULL);
}

/* ---- W and b ---- */

/* The rows from `first` on whose residual is summed at once.  Many rows are taken in blocks that
 * stay in the cache, which also speeds up r^T p.  With X X^T, a->r is needed whole. */
static tally_span next_rows(const admm *a, const admm_layer *l, size_t first)
{
    enum { BLOCK_ROWS = 192, MANY_ROWS = 1024 };

    const size_t each =
        a->n > MANY_ROWS && !(l->index == 1 && a->gram) ? BLOCK_ROWS : a->n;

    return (tally_span){first, tally_min(a->n - first, each)};
}

/* l->gradient <- r^T p */
static void find_gradient(admm *a, const admm_layer *l, double scale,
                          const tally_real *minus)
{
    for (tally_span rows = next_rows(a, l, 0); rows.count;
         rows = next_rows(a, l, rows.first + rows.count)) {
        find_residual(a, l, scale, minus, rows);
        tally_gemm_tn((tally_product){l->out, l->in, rows.count}, a->r,
                      l->p + rows.first * l->in, rows.first > 0, l->gradient);
    }
}

static void sum_residual(admm *a, const admm_layer *l, double scale,
                         const tally_real *minus, double *sums)
{
    memset(sums, 0, l->out * sizeof *sums);
    for (tally_span rows = next_rows(a, l, 0); rows.count;
         rows = next_rows(a, l, rows.first + rows.count)) {
        find_residual(a, l, scale, minus, rows);
        admm_loops_used()->add_columns((admm_size){rows.count, l->out}, a->r, sums);
    }
}

/* With a preconditioner the step of b comes next, and its sums are taken in the same pass. */
void admm_move_product(admm *a, admm_layer *l, double factor)
{
    l->has_residual_sums = l->residual_sums != NULL;
    if (l->has_residual_sums) memset(l->residual_sums, 0, l->out * sizeof(double));
    for (tally_span rows = next_rows(a, l, 0); rows.count;
         rows = next_rows(a, l, rows.first + rows.count)) {
        const size_t at = rows.first * l->out;

        add(rows.count * l->out, factor, l->gw + at, l->y + at);
        if (!l->has_residual_sums) continue;
        find_residual(a, l, 1, NULL, rows);
        admm_loops_used()->add_columns((admm_size){rows.count, l->out}, a->r,
                                       l->residual_sums);
    }
}

/* l->gw <- G p.  Of layer 1 with few rows G p = r^T (X X^T) + mu W X, which reads no
 * vector of the samples' width.  There is no team then, so a->r is still this layer's. */
static void weights_product(admm *a, const admm_layer *l, double mu)
{
    if (!(l->index == 1 && a->gram)) {
        tally_gemm_nt((tally_product){a->n, l->out, l->in}, l->p, l->gradient, false,
                      l->gw);
        return;
    }
    tally_gemm_nn((tally_product){a->n, l->out, a->n}, a->gram, a->r, false, l->gw);
    if (mu > 0) add(a->n * l->out, mu, l->y, l->gw);
}

/* fit: |G p|^2 of the team. */
static void take_weights_step(admm *a, admm_layer *l, double scale, double fit,
                              bool proximal)
{
    size_t length = l->out * l->in;
    double mu = admm_mu(a, l), norm = admm_dot(l->gradient, l->gradient, length);
    double ratio = norm > 0 ? scale * fit / norm : 0, more = norm > 0 ? mu : 0;

    l->theta = admm_step(a, proximal ? ratio : ratio + more);
    if (isinf(l->theta)) return;
    double move = -1 / (l->theta + (proximal ? mu : 0));

    l->moved = norm * move * move;
    add(length, move, l->gradient, l->w);
    add(a->n * l->out, move, l->gw, l->y);
}

tally_status admm_move_weights(admm *a, admm_layers layers, double scale,
                               const tally_real *minus, bool proximal)
{
    double *fits = a->column;

    for (size_t i = 0; i < layers.count; i++) {
        find_gradient(a, layers.at[i], scale, minus);
        TALLY_TRY(admm_start_gradient_sum(a, layers, i));
    }
    TALLY_TRY(admm_wait_for_gradients(a, layers));
    for (size_t i = 0; i < layers.count; i++) {
        const admm_layer *l = layers.at[i];
        const double mu = admm_mu(a, l);

        if (mu > 0) add(l->out * l->in, mu, l->w, l->gradient);
        if (!a->o->precondition) weights_product(a, l, mu);
        fits[i] = a->o->precondition ? admm_precondition(a, l)
                                     : admm_dot(l->gw, l->gw, a->n * l->out);
    }
    TALLY_TRY(admm_sum_team(a, fits, layers.count));
    for (size_t i = 0; i < layers.count; i++)
        if (a->o->precondition)
            admm_take_preconditioned_step(a, layers.at[i], fits[i]);
        else
            take_weights_step(a, layers.at[i], scale, fits[i], proximal);
    return TALLY_OK;
}

tally_status admm_move_biases(admm *a, admm_layers layers, double scale,
                              const tally_real *minus)
{
    double *sums = a->column;

    for (size_t i = 0; i < layers.count; i++) {
        admm_layer *l = layers.at[i];

        if (l->has_residual_sums)
            memcpy(sums, l->residual_sums, l->out * sizeof *sums);
        else
            sum_residual(a, l, scale, minus, sums);
        l->has_residual_sums = false;
        sums += l->out;
    }
    TALLY_TRY(admm_sum_team(a, a->column, (size_t)(sums - a->column)));
    sums = a->column;
    for (size_t i = 0; i < layers.count; i++)
        for (size_t j = 0; j < layers.at[i]->out; j++)
            layers.at[i]->b[j] -= (tally_real)(*sums++ / scale / (double)a->total);
    return TALLY_OK;
}

tally_status admm_update_weights(admm *a, admm_layer *l, double scale,
                                 const tally_real *minus, bool proximal)
{
    admm_solve_for(a, "W", l);
    return admm_move_weights(a, (admm_layers){&l, 1}, scale, minus, proximal);
}

tally_status admm_update_bias(admm *a, admm_layer *l, double scale,
                              const tally_real *minus)
{
    admm_solve_for(a, "b", l);
    return admm_move_biases(a, (admm_layers){&l, 1}, scale, minus);
}

/* ---- z of a hidden layer ---- */

void admm_solve_rows(admm_layer *l, const tally_real *q, admm_prox prox,
                     tally_span rows)
{
    size_t at = rows.first * l->out;
    admm_branch f = l->f;

    f.hold = (tally_real)prox.step;
    f.near = (tally_real)prox.choice;
    admm_loops_used()->solve((admm_size){rows.count, l->out}, f, l->y + at, l->b,
                             q + at, l->z + at);
}

void admm_solve_hidden(const admm *a, admm_layer *l, const tally_real *q,
                       admm_prox prox)
{
    admm_solve_rows(l, q, prox, (tally_span){0, a->n});
}

void admm_update_z(admm *a, admm_layer *l, double scale, const tally_real *minus)
{
    admm_solve_for(a, "z", l);
    if (l->index == a->count)
        admm_solve_output(a, l, scale, minus);
    else
        admm_solve_hidden(a, l, l->p_above, (admm_prox){0, 0});
}

/* ---- the terms of the objective ---- */

double admm_fit(admm *a, const admm_layer *l)
{
    admm_residual(a, l, 1, NULL);
    return admm_dot(a->r, a->r, a->n * l->out);
}

double admm_activation_gap(const admm *a, const admm_layer *l, const tally_real *v)
{
    double sum = 0;

    for (size_t i = 0; i < a->n * l->out; i++) {
        double gap = (double)v[i] - (double)admm_apply(l, l->z[i]);

        sum += gap * gap;
    }
    return sum;
}

double admm_ridge(const admm *a, const admm_layer *l)
{
    return a->o->mu > 0 ? admm_ridge_factor(a, l) * admm_dot(l->w, l->w, l->in * l->out)
                        : 0;
}

double admm_objective(const admm *a, const admm_terms *t)
{
    return t->risk + a->scalars->nu / 2 * (t->fit + t->activation) +
           a->o->mu / 2 * t->ridge;
}

double admm_lagrangian(const admm *a, const admm_terms *t)
{
    return admm_objective(a, t) + t->dual + a->scalars->rho / 2 * t->residual;
}
