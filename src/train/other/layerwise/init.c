/* init.c — which units of each layer start as mirror images of others. */

#include "base/scalar.h"
#include "train/common/stages/mirrored.h"
#include "train/other/layerwise/layerwise.h"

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

static tally_status initialize(const layerwise_stage *s, const layerwise_layer *l)
{
    const size_t rows = independent_units(s, l);
    const size_t columns = l->below ? independent_units(s, l - 1) : l->in;
    tally_real *w = s->w + l->dense->span.first;

    TALLY_TRY(stage_init_mirrored(s->sampler->seed, l->dense->first_tensor,
                                  (tally_fans){l->in, l->out},
                                  (tally_fans){columns, rows}, w));
    memset(w + l->out * l->in, 0, l->out * sizeof *w);
    return TALLY_OK;
}

tally_status layerwise_initialize(const layerwise_stage *s)
{
    for (const layerwise_layer *l = s->begin; l < s->end; l++)
        TALLY_TRY(initialize(s, l));
    return TALLY_OK;
}
