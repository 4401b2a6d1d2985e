/* init.c — initial weights, each a function of (seed, tensor, index) alone.
 *
 * Pair k of normal deviates gives the values 2k and 2k + 1.  Computed in double in
 * either build. */

#include "model/layer/init.h"

#include "base/scalar.h"
#include "kernels/random/random.h"
#include "kernels/vector/ranges.h"

#include <math.h>
#include <string.h>

typedef struct drawing {
    uint64_t seed;
    size_t tensor, n;
    double scale;
    tally_real *w;
    size_t offset; /* of w in a uniform tensor */
} drawing;

static void draw_normal_pairs(const void *context, size_t first, size_t end)
{
    const drawing *d = context;

    for (size_t k = first; k < end; k++) {
        double pair[2];

        tally_random_normal(d->seed, TALLY_FOR_WEIGHTS, d->tensor, k, pair);
        d->w[2 * k] = (tally_real)(d->scale * pair[0]);
        if (2 * k + 1 < d->n) d->w[2 * k + 1] = (tally_real)(d->scale * pair[1]);
    }
}

void tally_init_normal(uint64_t seed, size_t tensor, double deviation, size_t n,
                       tally_real *w)
{
    tally_share_range((n + 1) / 2, 2, draw_normal_pairs,
                      &(drawing){seed, tensor, n, deviation, w});
}

/* The values of tally_random_uniform, many at a time. */
static void draw_uniform(const void *context, size_t first, size_t end)
{
    enum { BLOCK = 512 };

    const drawing *d = context;
    uint64_t random[BLOCK];

    for (; first < end; first += BLOCK) {
        const size_t count = tally_min(end - first, BLOCK);

        tally_random_run(d->seed, TALLY_FOR_WEIGHTS, d->tensor, d->offset + first,
                         count, random);
        for (size_t i = 0; i < count; i++) {
            const double u = (double)(int64_t)(random[i] >> 11) * 0x1p-53;

            d->w[first + i] = (tally_real)(d->scale * (2 * u - 1));
        }
    }
}

void tally_init_uniform_span(uint64_t seed, size_t tensor, double bound, tally_span s,
                             tally_real *w)
{
    tally_share_range(s.count, 1, draw_uniform,
                      &(drawing){seed, tensor, s.count, bound, w, s.first});
}

void tally_init_uniform(uint64_t seed, size_t tensor, double bound, size_t n,
                        tally_real *w)
{
    tally_init_uniform_span(seed, tensor, bound, (tally_span){0, n}, w);
}

void tally_init_layer(const tally_layer *l, tally_init how, uint64_t seed,
                      tally_fans fans, size_t units, tally_real *w)
{
    const size_t n = units * fans.in, biases = l->tensors > 1 ? units : 0;
    const double in = (double)fans.in, out = (double)fans.out;
    tally_real *weight = w + l->span.first, *bias = weight + l->span.count - biases;

    memset(bias, 0, biases * sizeof *bias);
    switch (how) {
    case TALLY_INIT_HE:
        tally_init_normal(seed, l->first_tensor, sqrt(2 / in), n, weight);
        break;
    case TALLY_INIT_GLOROT:
        tally_init_uniform(seed, l->first_tensor, sqrt(6 / (in + out)), n, weight);
        break;
    case TALLY_INIT_UNIFORM:
        tally_init_uniform(seed, l->first_tensor, 1 / sqrt(in), n, weight);
        tally_init_uniform(seed, l->first_tensor + l->tensors - 1, 1 / sqrt(in), biases,
                           bias);
        break;
    }
}
