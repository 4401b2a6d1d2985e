/* gamma.h — deviates of the gamma distribution, of which shares are made. */

#ifndef TALLY_KERNELS_RANDOM_GAMMA_H
#define TALLY_KERNELS_RANDOM_GAMMA_H

#include "kernels/random/random.h"

/* The logarithm of one from Gamma(alpha), which a small alpha would round to 0.  It takes
 * 64 random numbers, of the indices from `first` on. */
double tally_random_log_gamma(uint64_t seed, tally_purpose purpose, uint64_t step,
                              uint64_t first, double alpha);

#endif
