/* gamma.h — samples of the gamma distribution, for beta and Dirichlet samples. */

#ifndef TALLY_KERNELS_RANDOM_GAMMA_H
#define TALLY_KERNELS_RANDOM_GAMMA_H

#include "kernels/random/random.h"

/* The logarithm of a Gamma(alpha) sample, which itself underflows for small alpha.
 * Uses the 64 random numbers from index `first` on. */
double tally_random_log_gamma(uint64_t seed, tally_purpose purpose, uint64_t step,
                              uint64_t first, double alpha);

#endif
