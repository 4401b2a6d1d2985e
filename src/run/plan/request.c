/* request.c — prepares the settings of a command or a program for the plan. */

#include "run/plan/request.h"

#include "run/checkpoint/description.h"
#include "run/config/micro_batches.h"
#include "run/footprint.h"
#include "run/plan/inheritance.h"
#include "run/plan/plan.h"

tally_status request_prepare(tally_run *request)
{
    TALLY_TRY(request_keep_flags(request));
    if (!tally_config_says(request, "recipe"))
        TALLY_TRY(tally_run_set(request, "recipe", "auto"));
    settings *s = request->config;

    s->request = (request_kind){.has_full_plan = true, .derives_precision = true};
    TALLY_TRY(request_inherit(request));
    return plan_resolve(request);
}

bool request_gives_optimizer_or_rate(const tally_run *request)
{
    const settings *s = request->config;

    return tally_settings_has_auto_recipe(s) &&
           (tally_settings_winner(s, "rule") || tally_settings_winner(s, "rate"));
}

/* Only a run with the full plan stores its flags. */
tally_status request_prepare_program(tally_run *run)
{
    const settings *s = run->config;
    json_auto_t *description = NULL;

    if (!s || !tally_settings_has_auto_recipe(s) || s->request.has_full_plan ||
        s->request.is_copy || run->objective)
        return plan_resolve(run);
    if (!run->resume) {
        TALLY_TRY(request_prepare(run));
        ((settings *)run->config)->request.keeps_tensors = true;
        return TALLY_OK;
    }
    TALLY_TRY(tally_description_find(&description, run->resume));
    return json_object_get(description, "flags")
               ? request_resume_program(run, description)
               : plan_resolve(run);
}

tally_status request_hand_over(const tally_run *request, tally_run *run,
                               bool (*wants)(const char *name))
{
    TALLY_TRY(tally_config_copy(run, request, wants));
    tally_footprint_allow(run);
    tally_micro_batches_inherit(run, request);
    return TALLY_OK;
}
