/* method.c — what a resumed run derives again when a flag changes its method. */

#include "plan/resume/method.h"

#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "parallel/buckets/owner_exchange.h"
#include "plan/recipe/recipe.h"
#include "plan/resume/changes.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

static const char *stored_in(const json_t *description, const char *part,
                             const char *name)
{
    return tally_json_text_at(json_object_get(description, part), name);
}

void method_forget(json_t *description, const char *options)
{
    json_t *parts[] = {json_object_get(description, "flags"),
                       json_object_get(description, "options")},
           *value;
    const char *name;
    void *next;

    for (size_t i = 0; i < 2; i++)
        json_object_foreach_safe(parts[i], next, name, value)
        {
            if (tally_config_field_is_of(name, options))
                json_object_del(parts[i], name);
        }
}

/* The plan replaces a strategy's server by the row server.  The presets of ADMM differ only in a key. */
static bool stands_for(const tally_family *family, const char *preset,
                       const char *stored, const char *strategy)
{
    if (tally_spec_member(family, preset) != tally_spec_member(family, stored))
        return tally_spec_provides(family, preset, "server_ranks") &&
               tally_spec_provides(family, stored, "sharded_table");
    return !tally_spec_provides(family, stored, "full_batch") ||
           tally_substring_is(tally_spec_value(NULL, stored, "method"), strategy);
}

/* It gives way to the exchange that a compressor implies. */
static bool is_default_exchange(const char *spec)
{
    return strcmp(spec, tally_settings_option("exchange")->initial) == 0;
}

bool method_has_strategy(const json_t *description, const json_t *flags,
                         const tally_about *strategy)
{
    const bool compresses =
        json_object_get(flags, "codec") || json_object_get(flags, "aggregate");

    for (const char *const *name = tally_strategy_options; *name; name++) {
        const char *preset = tally_strategy_value(strategy, *name),
                   *stored = stored_in(description, "options", *name);
        const bool is_exchange = strcmp(*name, "exchange") == 0;

        /* Local steps that no flag has asked for are those of another strategy.  If the run
         * has no stored flags, only those of the command can tell. */
        if (!preset && strcmp(*name, "mix") == 0 &&
            tally_strategy_value(strategy, "trainer") &&
            (flags || json_object_get(description, "flags")) &&
            !*stored_in(description, "flags", "mix"))
            preset = "none";
        if (preset && !tally_config_field_is_of(*name, "rule rate") &&
            !json_object_get(flags, *name) &&
            !(is_exchange && compresses && is_default_exchange(preset)) &&
            !stands_for(tally_settings_family(*name), preset, stored, strategy->name))
            return false;
    }
    return true;
}

typedef struct method_switch {
    const resumed_request *r;
    const tally_about *strategy; /* if it changes */
} method_switch;

static const tally_about *old_member(const method_switch *w, const char *option)
{
    return tally_spec_member(tally_settings_family(option),
                             stored_in(w->r->description, "options", option));
}

/* The member that a changed flag or the new strategy names; otherwise the stored one. */
static const tally_about *new_member(const method_switch *w, const char *option)
{
    const setting *x = tally_settings_winner(w->r->request, option);
    const char *spec = w->strategy ? tally_strategy_value(w->strategy, option) : NULL;

    if (spec && strcmp(option, "rule") == 0 &&
        !tally_strategy_value(w->strategy, "rate"))
        spec = NULL; /* the recipe replaces it */
    if (x && json_object_get(w->r->changed, option)) spec = x->value;
    return spec ? tally_spec_member(tally_settings_family(option), spec)
                : old_member(w, option);
}

static bool changes(const method_switch *w, const char *option)
{
    return old_member(w, option) && new_member(w, option) &&
           old_member(w, option) != new_member(w, option);
}

static bool stored_provides(const method_switch *w, const char *option,
                            const char *capability)
{
    return old_member(w, option) &&
           tally_provides(old_member(w, option), NULL, capability);
}

/* Whether the learning rates of the two optimizers have different orders of magnitude. */
static bool needs_other_rate(const method_switch *w)
{
    return changes(w, "rule") &&
           fabs(log10(plan_declared_rate(old_member(w, "rule")) /
                      plan_declared_rate(new_member(w, "rule")))) > 0.9;
}

static bool changes_default_optimizer(const method_switch *w, const char *option)
{
    return changes(w, option) &&
           (tally_implied_default(old_member(w, option), "rule").at ||
            tally_implied_default(new_member(w, option), "rule").at);
}

static bool can_compress(const tally_about *exchange)
{
    return exchange && (((const tally_exchange_ops *)(const void *)exchange)->codes ||
                        is_default_exchange(exchange->name));
}

/* --strategy powersgd is only a compressor, so another --compression replaces it. */
static bool replaces_compressing_strategy(const method_switch *w, const char *earlier)
{
    const tally_about *strategy = tally_spec_member(&tally_strategy_family, earlier);
    const char *exchange = strategy ? tally_strategy_value(strategy, "exchange") : NULL;

    return exchange && !tally_strategy_value(strategy, "rule") &&
           !can_compress(
               tally_spec_member(tally_settings_family("exchange"), exchange)) &&
           json_object_get(w->r->changed, "codec") &&
           !json_object_get(w->r->flags, "strategy") &&
           !json_object_get(w->r->flags, "exchange");
}

/* The stored options that no longer hold.  Of `derived`, the flags of earlier commands still do. */
typedef struct outdated {
    bool applies;
    const char *dropped, *derived;
} outdated;

static tally_status repeat_flag(const method_switch *w, const char *name, json_t *value)
{
    const resumed_request *r = w->r;
    const char *key = tally_setting_key(&(setting){.name = name}, "rule");

    if (json_object_get(r->flags, name) ||
        (key &&
         (!new_member(w, "rule") || !tally_options_find(new_member(w, "rule"), key) ||
          tally_spec_has_key(tally_json_text_at(r->flags, "rule"), key))))
        return TALLY_OK;
    /* A stored key would count as withdrawn when this command is repeated. */
    if (!strchr(name, '.')) json_object_set(r->flags, name, value);
    json_object_set(r->changed, name, value);
    return tally_settings_set(r->request, name, json_string_value(value));
}

static tally_status forget_outdated(const method_switch *w, const outdated *all,
                                    size_t count)
{
    const resumed_request *r = w->r;
    json_t *earlier = json_object_get(r->description, "flags"), *value;
    const char *name;

    for (const outdated *o = all; o < all + count; o++)
        json_object_foreach(earlier, name, value)
        {
            bool stays = o->applies && json_is_string(value) &&
                         tally_config_field_is_of(name, o->derived);

            for (size_t i = 0; i < count; i++)
                stays &=
                    !(all[i].applies && tally_config_field_is_of(name, all[i].dropped));
            if (stays) TALLY_TRY(repeat_flag(w, name, value));
        }
    for (const outdated *o = all; o < all + count; o++) {
        if (!o->applies) continue;
        r->request->resume.changes_method = true;
        method_forget(r->description, o->dropped);
        method_forget(r->description, o->derived);
        json_object_foreach(r->flags, name, value)
        {
            if (tally_config_field_is_of(name, o->dropped) ||
                tally_config_field_is_of(name, o->derived))
                json_object_set(r->changed, name, value);
        }
    }
    return TALLY_OK;
}

/* A step of ADMM is an iteration over all samples, and some trainers have a problem of their own. */
static tally_status check_trainer(const method_switch *w, const char *folder)
{
    const tally_trainer_ops *before = (const void *)old_member(w, "trainer"),
                            *after = (const void *)new_member(w, "trainer");
    const char *strategy = stored_in(w->r->description, "flags", "strategy");
    change_list l = {0};

    if (!changes(w, "trainer") ||
        (before->objective == after->objective &&
         tally_provides(&before->about, NULL, "full_batch") ==
             tally_provides(&after->about, NULL, "full_batch")))
        return TALLY_OK;
    if (w->strategy && *strategy)
        changes_add(&l, "strategy", NULL, strategy, w->strategy->name);
    else
        changes_add(&l, "trainer", NULL, before->about.name, after->about.name);
    if (w->strategy)
        snprintf(l.after, sizeof l.after, "--strategy %s", w->strategy->name);
    if (tally_provides(&after->about, NULL, "full_batch"))
        tally_text_append(l.after, sizeof l.after, &(size_t){strlen(l.after)},
                          " --trainer.deviation 0 --trainer.grow none");
    return changes_refuse(&l, folder, w->r->description);
}

/* The earlier strategy has defaults for what is derived again. */
static tally_status repeat_strategy(const resumed_request *r, const char *strategy)
{
    if (json_object_get(r->flags, "strategy")) return TALLY_OK;
    return tally_settings_set_from(r->request, TALLY_FROM_MANIFEST, NULL, "strategy",
                                   strategy);
}

tally_status method_change(const resumed_request *r, const char *folder)
{
    const char *earlier = stored_in(r->description, "flags", "strategy");
    method_switch w = {r,
                       tally_spec_member(&tally_strategy_family,
                                         tally_json_text_at(r->changed, "strategy"))};

    if (w.strategy && (!old_member(&w, "trainer") ||
                       method_has_strategy(r->description, r->flags, w.strategy)))
        w.strategy = NULL;
    TALLY_TRY(check_trainer(&w, folder));
    /* ADMM's variables belong to the samples in the order of the seed. */
    if (stored_provides(&w, "trainer", "full_batch"))
        json_object_del(r->changed, "seed");
    const bool ends_strategy = replaces_compressing_strategy(&w, earlier);
    const bool keeps_strategy =
        tally_spec_member(&tally_strategy_family, earlier) && !ends_strategy &&
        !tally_spec_provides(&tally_strategy_family, earlier, "automatic_strategy");
    /* --compression powersgd is stored as an exchange. */
    const bool codec = ends_strategy || changes(&w, "codec") ||
                       (json_object_get(r->changed, "codec") &&
                        !json_object_get(r->flags, "exchange") &&
                        *stored_in(r->description, "flags", "exchange") &&
                        !can_compress(old_member(&w, "exchange")));
    const bool optimizer =
        changes(&w, "rule") &&
        (needs_other_rate(&w) ||
         !changes_share_state(old_member(&w, "rule"), new_member(&w, "rule")));
    const bool strategy = w.strategy != NULL, other_rate = needs_other_rate(&w),
               other_outer_rate =
                   changes_outer_scale(r->description, new_member(&w, "exchange"),
                                       new_member(&w, "aggregate"));
    /* clang-format off */
    const outdated all[] = {
        {strategy, "trainer consistency mix outer groups exchange", "codec rule rate clip bucket"},
        {changes(&w, "trainer"), "trainer consistency", "exchange codec mix outer rule rate"},
        {changes(&w, "consistency"), "consistency", "rule rate"},
        {changes(&w, "mix"), "mix outer", "groups rule rate"},
        {other_outer_rate, "", "mix outer"},
        {changes(&w, "exchange"), "exchange", "codec bucket"},
        {changes(&w, "exchange") && !can_compress(new_member(&w, "exchange")), "codec", ""},
        {codec || changes(&w, "aggregate"), "", "exchange bucket"},
        {(codec || changes(&w, "aggregate")) && stored_provides(&w, "rule", "sign_updates") && stored_provides(&w, "rule", "adam_steps"), "", "rule rate"},
        {codec && !can_compress(old_member(&w, "exchange")), "exchange", ""},
        {ends_strategy, "strategy", ""},
        {(codec || optimizer) && stored_provides(&w, "consistency", "predicted_weights"), "", "consistency rule rate"},
        {changes_default_optimizer(&w, "codec") || changes_default_optimizer(&w, "exchange"), "", "rule rate"},
        {changes_default_optimizer(&w, "codec") && json_object_get(r->changed, "codec"), "codec", ""},
        {optimizer, other_rate ? "rate" : "", "rule rate"},
        {other_rate && !json_object_get(r->flags, "rule"), "rule", ""},
        /* Stale gradients act as momentum. */
        {strategy && tally_strategy_value(w.strategy, "rule") && stored_provides(&w, "rule", "momentum_sgd"), "rule rate", ""},
        {optimizer && (tally_spec_provides(&tally_strategy_family, earlier, "adapted_vote") ||
                       owner_exchange_is_selected(stored_in(r->description, "options", "exchange"))), "", "exchange"},
    };
    /* clang-format on */

    if (keeps_strategy && (codec || optimizer || other_outer_rate) &&
        !changes(&w, "trainer") && !changes(&w, "mix"))
        TALLY_TRY(repeat_strategy(r, earlier));
    return forget_outdated(&w, all, sizeof all / sizeof *all);
}
