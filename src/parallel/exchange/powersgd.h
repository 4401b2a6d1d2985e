/* powersgd.h — a check for programs that declare their own tensors. */

#ifndef TALLY_PARALLEL_EXCHANGE_POWERSGD_H
#define TALLY_PARALLEL_EXCHANGE_POWERSGD_H

#include "tally/exchange.h"

/* A message if x is PowerSGD and its layout has no matrix to compress, else NULL. */
const char *powersgd_warning(const tally_exchange *x);

#endif
