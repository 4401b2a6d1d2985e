/* unused.h — warnings about options that have no effect on a run. */

#ifndef TALLY_RUN_CONFIG_UNUSED_H
#define TALLY_RUN_CONFIG_UNUSED_H

#include "tally/run.h"

/* Warns run->observer, on rank 0, of each option that differs from its default and that
 * nothing in the opened run reads.  Local. */
tally_status tally_unused_warn(const tally_run *run);

#endif
