/* request.c — prepares the settings of a command or a program for the plan. */

#include "run/plan/request.h"

#include "plan/method/micro_batches.h"
#include "plan/plan.h"
#include "plan/resume/changes.h"
#include "run/checkpoint/description.h"
#include "run/config/config.h"
#include "run/footprint.h"

#include <string.h>

tally_status request_prepare(settings *request)
{
    json_auto_t *description = NULL;

    const setting *start = tally_settings_winner(request, "start");

    if (start) TALLY_TRY(tally_description_find(&description, start->value));
    return plan_prepare(request, description);
}

/* 0 for weights that are gone, or that belong to no run. */
static uint64_t run_at(const char *path)
{
    json_auto_t *description = NULL;

    if (tally_description_find(&description, path)) tally_error_clear();
    return tally_description_run(description);
}

/* The initial weights may have moved. */
static tally_status check_start(const settings *s)
{
    const setting *given = tally_settings_winner(s, "start");
    const char *stored = tally_settings_stored(s, "start");

    if (!given || given->origin == TALLY_FROM_MANIFEST) return TALLY_OK;
    if (stored) {
        const uint64_t before = run_at(stored), now = run_at(given->value);

        if (!before || !now || before == now) return TALLY_OK;
    }
    return TALLY_FAIL(
        MISMATCH,
        "a resumed run continues from its own weights, and did not start from %s; remove either --init-from or --resume",
        given->value);
}

tally_status request_prepare_resumed(settings *request, const char *folder,
                                     const json_t *description)
{
    TALLY_TRY(resume_command(request, folder, description));
    TALLY_TRY(check_start(request));
    return changes_refuse_ignored(request, folder, description);
}

bool request_gives_optimizer_or_rate(const settings *s)
{
    return (!tally_settings_winner(s, "recipe") ||
            strcmp(tally_settings_winner(s, "recipe")->value, "auto") == 0) &&
           (tally_settings_winner(s, "rule") || tally_settings_winner(s, "rate"));
}

tally_status request_prepare_run(tally_run *run)
{
    json_auto_t *description = NULL;
    settings *s = run->config;

    s->job.keeps_ranks |= request_is_of_program(s);
    if (!run->resume && request_is_of_program(s)) return request_prepare(s);
    if (run->resume && !s->resume.is_resumed)
        TALLY_TRY(tally_description_find(&description, run->resume));
    return description
               ? resume_opening_run(s, run->resume, description, run->comm->size)
               : plan_resolve(s);
}

tally_status request_hand_over(const settings *request, tally_run *run,
                               bool (*wants)(const char *name))
{
    TALLY_TRY(tally_config_copy(run, request, wants));
    tally_footprint_allow(run);
    run_settings(run)->inherits_micro_batches =
        tally_micro_batches_are_default(request);
    return TALLY_OK;
}
