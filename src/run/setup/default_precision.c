/* default_precision.c — the precision of a new run that names none. */

#include "run/setup/default_precision.h"

#include "base/declaration.h"
#include "model/model.h"
#include "run/config/precedence.h"

tally_status tally_precision_set_default(tally_run *run)
{
    if (sizeof(tally_real) > sizeof(float) ||
        tally_settings_winner(run->config, "compute") ||
        !tally_spec_provides(&tally_model_family, run->options->model,
                             "pretrained_weights"))
        return TALLY_OK;
    TALLY_TRY(tally_run_set(run, "compute", "auto"));
    return tally_config_resolve(run);
}
