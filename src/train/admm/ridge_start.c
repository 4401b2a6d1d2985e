/* ridge_start.c — init=ridge: a mirrored network whose first units carry a linear model of the labels.
 *
 *     first rows of W_1   (Y - mean Y)' X H, a ridge regression, with H of preconditioner.c
 *     of other hidden W   those of the identity
 *
 * A mirrored layer of n units passes on a random projection to n / 2 dimensions.  If the samples have more,
 * that loses a part of what a linear model uses, and the iterations, which move layer 1 least, hardly recover it. */

#include "base/scalar.h"
#include "kernels/gemm/gemm.h"
#include "kernels/vector/arrays.h"
#include "train/admm/admm.h"

#include <math.h>

/* The units that carry the regression: one for each output, as far as the narrowest layer allows.
 * None if the random start loses nothing. */
static size_t count_units(const admm *a)
{
    size_t pairs = SIZE_MAX;

    for (size_t i = 0; i + 1 < a->count; i++)
        pairs = tally_min(pairs, a->layers[i].out / 2);
    return a->layers[0].in > pairs ? tally_min(pairs, a->layers[a->count - 1].out) : 0;
}

/* Unit j <- factor times its row, and its mirror image <- the opposite. */
static void set_pair(const admm_layer *l, size_t j, double factor, double bias)
{
    const size_t mirror = j + tally_divide_up(l->out, 2);
    tally_real *row = l->w + j * l->in;

    tally_vector_scale((tally_real)factor, row, l->in, row);
    tally_vector_scale(-1, row, l->in, l->w + mirror * l->in);
    l->b[j] = (tally_real)bias;
    l->b[mirror] = -l->b[j];
}

static void pass_on(const admm_layer *l, size_t units)
{
    tally_vector_zero(units * l->in, l->w);
    for (size_t j = 0; j < units; j++) {
        l->w[j * l->in + j] = 1;
        l->w[j * l->in + j + tally_divide_up(l->in, 2)] = -1;
        set_pair(l, j, 1 / (1 + (double)l[-1].f.slope), 0);
    }
}

/* Centers the n × columns values v over the team.  means and variances: `columns` values each. */
static tally_status center(admm *a, tally_real *v, size_t columns, double *means,
                           double *variances)
{
    for (size_t j = 0; j < columns; j++)
        means[j] = variances[j] = 0;
    admm_loops_used()->add_columns((admm_size){a->n, columns}, v, means);
    TALLY_TRY(admm_sum_team(a, means, columns));
    for (size_t j = 0; j < columns; j++)
        means[j] /= (double)a->total;
    for (size_t i = 0; i < a->n; i++)
        for (size_t j = 0; j < columns; j++) {
            const double centered = (double)v[i * columns + j] - means[j];

            v[i * columns + j] = (tally_real)centered;
            variances[j] += centered * centered / (double)a->total;
        }
    return admm_sum_team(a, variances, columns);
}

/* The first rows of W <- the regression.  More classes than units share them. */
static tally_status regress(admm *a, const admm_layer *l, size_t units)
{
    const admm_layer *last = &a->layers[a->count - 1];

    tally_vector_zero(a->n * units, a->r);
    for (size_t i = 0; i < a->n; i++)
        for (size_t j = 0; j < last->out; j++)
            a->r[i * units + j % units] += (tally_real)admm_label(a, last, i, j);
    TALLY_TRY(center(a, a->r, units, a->column, a->column + units));
    tally_gemm_tn((tally_product){units, l->in, a->n}, a->r, l->p, false, l->gradient);
    TALLY_TRY(admm_sum_values(a, l->gradient, units * l->in));
    if (l->inverse)
        tally_gemm_nn((tally_product){units, l->in, l->in}, l->gradient, l->inverse,
                      false, l->w);
    else
        tally_vector_copy(l->gradient, units * l->in, l->w);
    return TALLY_OK;
}

/* The regression's units get the mean 0, and together as much variance as the whole random layer had. */
static tally_status start_first_layer(admm *a, const admm_layer *l, size_t units)
{
    double *means = a->column, *variances = means + l->out, random = 0, fitted = 0;

    admm_product(a, l);
    TALLY_TRY(center(a, l->y, l->out, means, variances));
    for (size_t j = 0; j < l->out; j++)
        random += variances[j];
    TALLY_TRY(regress(a, l, units));
    tally_gemm_nt((tally_product){a->n, units, l->in}, l->p, l->w, false, a->r);
    TALLY_TRY(center(a, a->r, units, means, variances));
    for (size_t j = 0; j < units; j++)
        fitted += 2 * variances[j];
    const double factor = fitted > 0 ? sqrt(random / fitted) : 0;

    for (size_t j = 0; j < units; j++)
        set_pair(l, j, factor, -factor * means[j]);
    return TALLY_OK;
}

tally_status admm_start_from_ridge(admm *a)
{
    const size_t units = count_units(a);

    if (units == 0 || a->depth < 2) return TALLY_OK;
    for (size_t i = 1; i + 1 < a->depth; i++)
        pass_on(&a->layers[i], units);
    if (a->layers->owner != a->group) return TALLY_OK;
    if (a->o->precondition) TALLY_TRY(admm_update_preconditioner(a, a->layers));
    return start_first_layer(a, a->layers, units);
}
