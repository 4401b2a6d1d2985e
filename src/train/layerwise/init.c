/* init.c — orthogonal weights, mirrored so that a ReLU network starts as a linear map.
 *
 *     W = [U -U; -U U],  U orthogonal,  since f(z) - f(-z) = z
 *
 * Balduzzi et al., The Shattered Gradients Problem, 2017, arXiv:1702.08591. */

#include "model/layer/init.h"

#include "base/scalar.h"
#include "kernels/linalg/orthogonalize.h"
#include "train/layerwise/layerwise.h"

#include <math.h>
#include <string.h>

/* The units of a layer that mirror no other.  Under a point-symmetric activation such as tanh,
 * a mirrored unit would stay redundant. */
static size_t independent_units(const layerwise_stage *s, const layerwise_layer *l)
{
    tally_real f[3];

    if (!l->activation) return l->out;
    for (int i = 0; i < 3; i++) {
        s->e[0] = (tally_real)(i - 1);
        l->activation->ops->forward(l->activation, s->w, s->e, 1, s->y);
        f[i] = s->y[0];
    }
    const bool is_symmetric = fabs((double)(f[0] + f[2] - 2 * f[1])) < 1e-3;

    return is_symmetric ? l->out : tally_divide_up(l->out, 2);
}

static void orthonormalize(tally_real *u, size_t count, size_t length,
                           double *workspace)
{
    for (size_t i = 0; i < count; i++) {
        tally_real *v = u + i * length;
        double squares = 0;

        tally_orthogonalize(u, i, length, 0, v, workspace);
        for (size_t j = 0; j < length; j++)
            squares += (double)v[j] * (double)v[j];
        for (size_t j = 0; j < length; j++)
            v[j] /= (tally_real)sqrt(squares);
    }
}

static tally_status initialize(const layerwise_stage *s, const layerwise_layer *l)
{
    const size_t rows = independent_units(s, l);
    const size_t columns = l->below ? independent_units(s, l - 1) : l->in;
    const size_t count = tally_min(rows, columns), length = tally_max(rows, columns);
    TALLY_SCOPED_ARENA arena = {0};
    tally_real *u = tally_arena_allocate(&arena, count * length, sizeof *u);
    double *workspace = tally_arena_allocate(&arena, count, sizeof *workspace);
    tally_real *w = s->w + l->dense->span.first;

    TALLY_TRY(tally_arena_check(&arena, "the initial weights of %s", l->dense->name));
    tally_init_normal(s->sampler->seed, l->dense->first_tensor, 1, count * length, u);
    orthonormalize(u, count, length, workspace);
    for (size_t i = 0; i < l->out; i++)
        for (size_t j = 0; j < l->in; j++) {
            const size_t r = i % rows, c = j % columns;
            const tally_real value = u[rows == count ? r * length + c : c * length + r];

            w[i * l->in + j] = (i < rows) == (j < columns) ? value : -value;
        }
    memset(w + l->out * l->in, 0, l->out * sizeof *w);
    return TALLY_OK;
}

tally_status layerwise_initialize(const layerwise_stage *s)
{
    for (const layerwise_layer *l = s->begin; l < s->end; l++)
        TALLY_TRY(initialize(s, l));
    return TALLY_OK;
}
