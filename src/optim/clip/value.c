/* value.c — every value of the gradient is held within bounds.
 *
 *     v_i <- the number nearest to v_i in [-max, max]
 *
 * Mikolov, Statistical Language Models Based on Neural Networks, 2012: the
 * direction changes, and no value is above `max`.  The norm that it reports is the
 * greatest absolute value.  When that is not finite nothing is bounded: a bound would
 * hide that the step has failed. */

#include "kernels/vector/ranges.h"
#include "optim/clip/clip.h"

#include <math.h>
#include <stddef.h>

typedef struct clip_value {
    int scope; /* a tally_clip_scope; first, as tally_clip wants it */
    double max;
} clip_value;

static const tally_option options[] = {
    TALLY_OPTION(CHOICE, clip_value, scope, "agreed", "agreed|local",
                 "clip the aggregated gradient (agreed) or each rank's local "
                 "gradient"),
    TALLY_OPTION(REAL, clip_value, max, "1", "(0, inf)",
                 "maximum absolute value of a gradient element"),
    TALLY_END};

static tally_clip_size measure(const tally_clip *c, const tally_real *v, size_t length)
{
    (void)c;
    return (tally_clip_size){.greatest = tally_clip_greatest(v, length)};
}

typedef struct clamping {
    tally_real *v, max;
} clamping;

static void clamp(const void *context, size_t first, size_t end)
{
    const clamping c = *(const clamping *)context;

    for (size_t i = first; i < end; i++) {
        const tally_real below = c.v[i] > c.max ? c.max : c.v[i];

        c.v[i] = below < -c.max ? -c.max : below;
    }
}

static double limit(const tally_clip *c, tally_clip_size whole, tally_real *v,
                    size_t length)
{
    const clip_value *o = c->options;
    const tally_real most = (tally_real)o->max;

    if (!isfinite(whole.greatest) || whole.greatest <= o->max) return whole.greatest;
    tally_share_range(length, 1, clamp, &(clamping){v, most});
    return whole.greatest;
}

static tally_status bound(const tally_clip *c, tally_real *v, size_t length,
                          double *norm)
{
    *norm = limit(c, measure(c, v, length), v, length);
    return TALLY_OK;
}

const tally_clip_steps tally_clip_steps_value = {measure, limit};

const tally_clip_ops tally_clip_value = {
    .about = {.name = "value",
              .brief = "clips each element of the gradient",
              .paper = "Mikolov 2012",
              .options = options,
              .options_size = sizeof(clip_value)},
    .bound = bound,
};
