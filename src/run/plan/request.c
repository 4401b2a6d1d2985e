/* request.c — prepares the settings of a command for the plan. */

#include "run/plan/request.h"

#include "run/config/micro_batches.h"
#include "run/footprint.h"
#include "run/plan/inheritance.h"
#include "run/plan/plan.h"

#include <string.h>

tally_status request_prepare(tally_run *request)
{
    TALLY_TRY(request_keep_flags(request));
    if (!tally_config_says(request, "recipe"))
        TALLY_TRY(tally_run_set(request, "recipe", "auto"));
    settings *s = request->config;

    s->request = (request_kind){.is_command = true, .derives_precision = true};
    TALLY_TRY(request_inherit(request));
    return plan_resolve(request);
}

bool request_gives_optimizer_or_rate(const tally_run *request)
{
    const settings *s = request->config;
    const setting *recipe = tally_settings_winner(s, "recipe");

    return recipe && strcmp(recipe->value, "auto") == 0 &&
           (tally_settings_winner(s, "rule") || tally_settings_winner(s, "rate"));
}

tally_status request_hand_over(const tally_run *request, tally_run *run,
                               bool (*wants)(const char *name))
{
    TALLY_TRY(tally_config_copy(run, request, wants));
    tally_footprint_allow(run);
    tally_micro_batches_inherit(run, request);
    return TALLY_OK;
}
