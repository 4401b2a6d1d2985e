/* manual.h — opens a run for a test of a mechanism, whose numbers must not follow the recipe or the CPU. */

#ifndef TALLY_TESTS_SUPPORT_MANUAL_H
#define TALLY_TESTS_SUPPORT_MANUAL_H

#include "tally/run.h"

/* The test's own settings win over these. */
tally_status open_manual(tally_run *, tally_comm *);

#endif
