/* default_precision.h — the precision of a new run that names none. */

#ifndef TALLY_RUN_SETUP_DEFAULT_PRECISION_H
#define TALLY_RUN_SETUP_DEFAULT_PRECISION_H

#include "run/config/config.h"

/* For a new run whose options are resolved: a pretrained model gets auto, unless a precision is
 * set or the build is in double.  Resolves them again.  Local. */
tally_status tally_precision_set_default(tally_run *run);

#endif
