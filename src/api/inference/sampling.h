/* sampling.h — draws the next token from a model's probabilities. */

#ifndef TALLY_API_INFERENCE_SAMPLING_H
#define TALLY_API_INFERENCE_SAMPLING_H

#include "tally/inference.h"

/* Token number t of a text.  p: n probabilities, of which p[best] is the largest; they are
 * overwritten, as are n values of scratch. */
uint32_t tally_sample_token(const tally_completion *o, uint64_t t, tally_real *p,
                            size_t n, size_t best, tally_real *scratch);

#endif
