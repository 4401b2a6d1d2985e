/* workers.c — lets the derived values of a resumed run follow its number of workers. */

#include "plan/resume/workers.h"

#include "base/option.h"
#include "base/spec/pairs.h"
#include "data/json.h"
#include "train/common/learner/batch_statistics.h"

#include <stdio.h>
#include <string.h>

static bool is_not_rate(const char *name)
{
    return strcmp(name, "rate") != 0;
}

/* *derived <- the run's settings with all that the rules derive for so many workers. */
static tally_status derive_for(const recipe *run, double workers, settings *derived,
                               double *rate)
{
    TALLY_TRY(tally_settings_copy(derived, run->settings, is_not_rate));
    TALLY_TRY(plan_choose_components(derived, false));
    recipe r = recipe_of(derived, run->facts);

    r.overrides_keys = true;
    r.workers = workers;
    r.steps = run->steps;
    r.global_batch = run->global_batch;
    if (r.facts->rows > 0) {
        plan_choose_optimizer_keys(&r);
        plan_choose_rate(&r);
    } else {
        objective_choose_numbers(&r);
    }
    *rate = r.rate;
    return r.status;
}

/* Gives a key its value in `now`, or its default if no rule sets it there. */
static void follow_key(recipe *r, const json_t *flags, const char *name,
                       const settings *before, const settings *now)
{
    const derived_value *old = tally_derived_find(before, name),
                        *fresh = tally_derived_find(now, name);
    const char *dot = strchr(name, '.');
    char option[TALLY_FLAG_MOST], initial[TALLY_OPTION_TEXT_MOST];

    if (!dot || (old && fresh && strcmp(old->value, fresh->value) == 0)) return;
    snprintf(option, sizeof option, "%.*s", (int)(dot - name), name);
    if (!tally_settings_stored(r->settings, option) || json_object_get(flags, name) ||
        tally_spec_has_key(tally_json_text_at(flags, option), dot + 1))
        return;
    const tally_choice *c = plan_choice(r, option);

    tally_options_get(c->member, c->default_keys, dot + 1, initial);
    /* Of the keys that follow the workers, only ratios have no default. */
    recipe_store(r, name,
                 fresh      ? fresh->value
                 : *initial ? initial
                            : "1",
                 fresh ? fresh->reason : "for another number of workers");
}

tally_status resume_follow_workers(recipe *r)
{
    const settings *s = r->settings;
    const uint64_t stored = s->resume.workers;
    SCOPED_SETTINGS before = {0};
    SCOPED_SETTINGS now = {0};
    double old_rate = 0, rate = 0;

    if (!stored || stored == (uint64_t)r->workers) return TALLY_OK;
    json_auto_t *flags = json_loads(s->flags, 0, NULL);
    const bool gives_rate = json_object_get(flags, "rate");

    if (s->resolved->batch_norm == BATCH_NORM_LOCAL && r->workers > (double)stored &&
        !json_object_get(flags, "batch_norm"))
        recipe_store(r, "batch_norm", "auto", "the ranks have fewer samples");
    /* Such a run has the fixed defaults. */
    if (gives_rate && s->resolved->recipe != RECIPE_DERIVED &&
        (json_object_get(flags, "rule") || r->has[CAP_gradient_steps]))
        return r->status;
    TALLY_TRY(derive_for(r, (double)stored, &before, &old_rate));
    TALLY_TRY(derive_for(r, r->workers, &now, &rate));
    for (size_t i = 0; i < now.derived_count; i++)
        follow_key(r, flags, now.derived[i].name, &before, &now);
    for (size_t i = 0; i < before.derived_count; i++)
        if (!tally_derived_find(&now, before.derived[i].name))
            follow_key(r, flags, before.derived[i].name, &before, &now);
    if (gives_rate || !tally_settings_stored(s, "rate") || rate == old_rate)
        return r->status;
    char text[TALLY_NAME_MOST];

    snprintf(text, sizeof text, "%.2g", s->resolved->rate * rate / old_rate);
    recipe_store(r, "rate", text, "the stored rate, for another number of workers");
    return r->status;
}
