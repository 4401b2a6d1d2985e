/* unfreeze.h — initial weights from a run that trained fewer tensors of the same base model. */

#ifndef TALLY_RUN_SETUP_UNFREEZE_H
#define TALLY_RUN_SETUP_UNFREEZE_H

#include "tally/run.h"

/* Reads the initial weights of a run whose tensors are not those of --init-from.  If it trains
 * all of those and more, copies them into run->w; the others keep their initial values.
 * Otherwise returns TALLY_MISMATCH and leaves the current error message.  Local. */
tally_status run_read_fewer_tensors(tally_run *run);

#endif
