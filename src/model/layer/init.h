/* init.h — initial weights, each a function of (seed, tensor, index) alone. */

#ifndef TALLY_MODEL_LAYER_INIT_H
#define TALLY_MODEL_LAYER_INIT_H

#include "tally/model.h"

/* The choices of an option `init`; tally_init is the index of the word. */
#define TALLY_INIT_WORDS "he|glorot|uniform"

typedef enum tally_init {
    TALLY_INIT_HE,     /* N(0, 2 / in); biases 0 */
    TALLY_INIT_GLOROT, /* U(-a, a), a = sqrt(6 / (in + out)); biases 0 */
    TALLY_INIT_UNIFORM /* U(-a, a), a = 1 / sqrt(in); biases too, as PyTorch does */
} tally_init;

/* w[0..n) of tensor number `tensor`: normal with mean 0 and the given deviation, or
 * uniform in [-bound, bound). */
void tally_init_normal(uint64_t seed, size_t tensor, double deviation, size_t n,
                       tally_real *w);
void tally_init_uniform(uint64_t seed, size_t tensor, double bound, size_t n,
                        tally_real *w);

/* w[0..s.count) <- the values s of that uniform tensor. */
void tally_init_uniform_span(uint64_t seed, size_t tensor, double bound, tally_span s,
                             tally_real *w);

/* The first tensor of a layer <- its weights; the last, if there is another, <- its `units`
 * biases.  Each output is a sum of `in` terms, and each input goes into `out` sums.  w: the
 * flat vector. */
typedef struct tally_fans {
    size_t in, out;
} tally_fans;

void tally_init_layer(const tally_layer *l, tally_init how, uint64_t seed,
                      tally_fans fans, size_t units, tally_real *w);

#endif
