/* powersgd.h — a check for programs that declare their own tensors, and a step on any device. */

#ifndef TALLY_PARALLEL_EXCHANGE_POWERSGD_H
#define TALLY_PARALLEL_EXCHANGE_POWERSGD_H

#include "tally/exchange.h"

#include "parallel/device/factors.h"

bool exchange_is_powersgd(const tally_exchange *x);

/* A message if x is PowerSGD and its layout has no matrix to compress, else NULL. */
const char *powersgd_warning(const tally_exchange *x);

/* Opens the factors of x on a device.  Local. */
tally_status powersgd_open_factors(const tally_exchange *x, device_factors *on,
                                   device *d);

/* A step with them: begin; take for each span of whole tensors, of which `a` has also the nonzeros; send; agree;
 * finish.  That updates the residual, and stores the approximation if `a` has tensors, with its mask. */
tally_status powersgd_begin(tally_exchange *x, device_factors *on, uint64_t step);
tally_status powersgd_take(const tally_exchange *x, device_factors *on,
                           add_residual_arguments a);
tally_status powersgd_send(tally_exchange *x, device_factors *on);
tally_status powersgd_agree(tally_exchange *x, device_factors *on);
tally_status powersgd_finish(const tally_exchange *x, device_factors *on,
                             low_rank_arguments a);

#endif
