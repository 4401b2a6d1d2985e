/* flush.h — a dense sum in 4 bits, for the last round of a sparse method. */

#ifndef TALLY_TRAIN_OTHER_LOCAL_FLUSH_H
#define TALLY_TRAIN_OTHER_LOCAL_FLUSH_H

#include "tally/comm.h"
#include "tally/layout.h"

/* v <- the quantized sum of v over the ranks, with the same bits on each.  v must be finite.
 * sums_hosts: in two levels (comm/two_level.h).  Collective. */
tally_status mix_flush_sum(tally_comm *c, bool sums_hosts, tally_real *v,
                           size_t length);

#endif
