/* norm.c — the whole gradient is shortened when its norm is too great.
 *
 *     v <- v min(1, max / (||v|| + 1e-6))
 *
 * Pascanu, Mikolov and Bengio, On the Difficulty of Training Recurrent Neural Networks,
 * 2013, arXiv:1211.5063, Algorithm 1, with the 1e-6 of PyTorch.  Squares are summed in
 * double in eight fixed lanes: the same bits on every rank, instruction set and number of
 * threads.  A norm that is not finite bounds nothing: v stays, and the caller sees the norm. */

#include "kernels/vector/arrays.h"
#include "kernels/vector/dot.h"
#include "optim/clip/clip.h"

#include <math.h>
#include <stddef.h>

typedef enum order { TWO, INFINITE } order;

typedef struct clip_norm {
    int scope; /* a tally_clip_scope; first, as tally_clip wants it */
    double max;
    int order;
} clip_norm;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, clip_norm, scope, "agreed", "agreed|local",
                 "clip the aggregated gradient (agreed) or each rank's local "
                 "gradient"),
    TALLY_OPTION(REAL, clip_norm, max, "1", "(0, inf)", "maximum gradient norm"),
    TALLY_OPTION(CHOICE, clip_norm, order, "2", "2|inf",
                 "norm type: Euclidean, or the largest absolute value"),
    TALLY_END};

static tally_clip_size measure(const tally_clip *c, const tally_real *v, size_t length)
{
    const clip_norm *o = c->options;

    if (o->order == TWO)
        return (tally_clip_size){.squares = tally_long_dot(v, v, length)};
    return (tally_clip_size){.greatest = tally_clip_greatest(v, length)};
}

bool tally_clip_is_euclidean(const tally_clip *c)
{
    return c->ops == &tally_clip_norm && ((const clip_norm *)c->options)->order == TWO;
}

tally_real tally_clip_factor(const tally_clip *c, double norm)
{
    const double factor = ((const clip_norm *)c->options)->max / (norm + 1e-6);

    return isfinite(norm) && factor < 1 ? (tally_real)factor : 1;
}

static double limit(const tally_clip *c, tally_clip_size whole, tally_real *v,
                    size_t length)
{
    const clip_norm *o = c->options;
    double norm = o->order == TWO ? sqrt(whole.squares) : whole.greatest;
    const tally_real factor = tally_clip_factor(c, norm);

    if (factor < 1) tally_vector_scale(factor, v, length, v);
    return norm;
}

static tally_status bound(const tally_clip *c, tally_real *v, size_t length,
                          double *norm)
{
    *norm = limit(c, measure(c, v, length), v, length);
    return TALLY_OK;
}

const tally_clip_steps tally_clip_steps_norm = {measure, limit};

const tally_clip_ops tally_clip_norm = {
    .about = {.name = "norm",
              .brief = "clips the gradient by its norm",
              .paper = "arXiv:1211.5063",
              .options = options,
              .options_size = sizeof(clip_norm)},
    .bound = bound,
};
