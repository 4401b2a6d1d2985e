/* precision.h — what --precision auto comes to. */

#ifndef TALLY_RUN_CONFIG_PRECISION_H
#define TALLY_RUN_CONFIG_PRECISION_H

#include "plan/request/settings.h"

/* If the precision is still automatic, replaces it by the fastest that all ranks have, and
 * says which.  Returns the first failure, `earlier` included.  Collective. */
tally_status tally_precision_agree(tally_run *run, tally_status earlier);

#endif
