/* init.c — initial weights, each a function of (seed, tensor, index) alone.
 *
 * Pair k of normal deviates gives the values 2k and 2k + 1.  Computed in double in
 * either build. */

#include "model/layer/init.h"

#include "kernels/random/random.h"

#include <math.h>
#include <string.h>

void tally_init_normal(uint64_t seed, size_t tensor, double deviation, size_t n,
                       tally_real *w)
{
    for (size_t i = 0; i < n; i += 2) {
        double pair[2];

        tally_random_normal(seed, TALLY_FOR_WEIGHTS, tensor, i / 2, pair);
        w[i] = (tally_real)(deviation * pair[0]);
        if (i + 1 < n) w[i + 1] = (tally_real)(deviation * pair[1]);
    }
}

void tally_init_uniform(uint64_t seed, size_t tensor, double bound, size_t n,
                        tally_real *w)
{
    for (size_t i = 0; i < n; i++) {
        double u = tally_random_uniform(seed, TALLY_FOR_WEIGHTS, tensor, i);

        w[i] = (tally_real)(bound * (2 * u - 1));
    }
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
