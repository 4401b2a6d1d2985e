/* manual.h — opens a run for a test of a mechanism, whose numbers must not follow the recipe or the CPU. */

#ifndef TALLY_TESTS_SUPPORT_MANUAL_H
#define TALLY_TESTS_SUPPORT_MANUAL_H

#include "run/config/config.h"

/* The test's own settings win over these. */
static inline tally_status open_manual(tally_run *run, tally_comm *comm)
{
    TALLY_TRY(run_open_settings(run));
    TALLY_TRY(tally_settings_set_from(run->config, TALLY_FROM_FILE, NULL, "recipe",
                                      "manual"));
    TALLY_TRY(tally_settings_set_from(run->config, TALLY_FROM_FILE, NULL, "precision",
                                      "float"));
    return tally_run_open(run, comm);
}

#endif
