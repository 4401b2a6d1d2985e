/* request.c — prepares the settings of a command for the plan. */

#include "run/plan/request.h"

#include "base/declaration.h"
#include "base/spec/pairs.h"
#include "parallel/plugin/plugins.h"
#include "run/checkpoint/description.h"
#include "run/config/micro_batches.h"
#include "run/config/names.h"
#include "run/footprint.h"
#include "run/plan/inheritance.h"
#include "run/plan/plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

tally_status request_prepare(tally_run *request)
{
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

/* ---- a stored run ---- */

/* The plan replaces a strategy's server by the row server. */
static bool stands_for(const tally_family *family, const char *preset,
                       const char *stored)
{
    return tally_spec_member(family, preset) == tally_spec_member(family, stored) ||
           (tally_spec_provides(family, preset, "server_ranks") &&
            tally_spec_provides(family, stored, "sharded_table"));
}

static bool has_members_of(const settings *s, const tally_about *strategy)
{
    for (const char *const *name = tally_strategy_options; *name; name++) {
        const char *preset = tally_strategy_value(strategy, *name),
                   *stored = tally_settings_stored(s, *name);
        const tally_family *family = tally_settings_family(*name);

        if (!preset || tally_config_field_is_of(*name, "rule rate") ||
            (stored && stands_for(family, preset, stored)))
            continue;
        return false;
    }
    return true;
}

/* The presets of ADMM differ only in a key. */
static bool has_method_of(const char *trainer, const char *strategy)
{
    const tally_substring method = tally_spec_value(NULL, trainer, "method");

    return method.at && tally_substring_is(method, strategy);
}

/* Repeating the strategy changes no derived value. */
static void keep_stored_strategy(settings *s)
{
    const setting *given = tally_settings_winner(s, "strategy");
    const char *trainer = tally_settings_stored(s, "trainer");

    if (!given || !trainer || !tally_settings_stored(s, "recipe") ||
        !(has_method_of(trainer, given->value) ||
          tally_trainer_has(
              (const void *)tally_spec_member(&tally_trainer_family, trainer),
              TALLY_STEPS_BY_RULE)) ||
        !has_members_of(s, tally_spec_member(&tally_strategy_family, given->value)))
        return;
    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->at[i].name, "strategy") == 0) {
            s->at[i].origin = TALLY_FROM_MANIFEST;
            s->at[i].value = given->value;
        }
}

/* The folder may have moved, the communicator is that of this start, and a trace is that of one
 * process.  request_fit_stored_batch restores --global-batch-size. */
static bool is_resumed(const char *name)
{
    return !tally_config_field_is_of(name, "out comm trace global_batch");
}

tally_status request_prepare_resumed(tally_run *request, const char *folder,
                                     const json_t *description)
{
    TALLY_TRY(plugins_explain(
        tally_config_read(request, folder, description, is_resumed), description));
    settings *s = request->config;

    s->request = (request_kind){.is_command = true, .is_resumed = true};
    keep_stored_strategy(s);
    return plan_resolve(request);
}

tally_status request_fit_stored_batch(const tally_run *request,
                                      const resumed_batch *stored, int ranks,
                                      tally_run *run)
{
    tally_config o = *request->options;
    char count[24];

    if (!tally_micro_batches_fit(stored, (uint64_t)ranks, &o)) return TALLY_OK;
    snprintf(count, sizeof count, "%" PRIu64, stored->requested);
    if (stored->requested && !o.global_batch)
        TALLY_TRY(tally_run_set(run, "global_batch", count));
    snprintf(count, sizeof count, "%" PRIu64, o.batch);
    TALLY_TRY(tally_run_set(run, "batch", count));
    snprintf(count, sizeof count, "%" PRIu64, o.accumulate);
    return tally_run_set(run, "accumulate", count);
}

tally_status request_recall(tally_run *run)
{
    json_auto_t *description = NULL;
    settings *s = run->config;

    TALLY_TRY(tally_description_find(&description, run->resume));
    const json_t *stored = json_object_get(description, "options");

    s->request.is_resumed = stored != NULL;
    for (const tally_option *o = tally_config_about.options; o->name; o++) {
        const char *value = json_string_value(json_object_get(stored, o->name));
        const bool may_have_dropout =
            s->request.omits_dropout &&
            tally_config_field_is_of(o->name, "model adapter");

        if (value &&
            (may_have_dropout ||
             tally_config_field_is_of(o->name, PLANNED_OPTIONS
                                      " batch_norm compute global_batch steps")))
            TALLY_TRY(tally_run_set(run, o->name, value));
    }
    return TALLY_OK;
}
