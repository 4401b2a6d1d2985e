#include "support/manual.h"

#include "run/config/config.h"

tally_status open_manual(tally_run *run, tally_comm *comm)
{
    TALLY_TRY(run_open_settings(run));
    TALLY_TRY(tally_settings_set_from(run->config, TALLY_FROM_FILE, NULL, "recipe",
                                      "manual"));
    TALLY_TRY(tally_settings_set_from(run->config, TALLY_FROM_FILE, NULL, "precision",
                                      "float"));
    return tally_run_open(run, comm);
}
