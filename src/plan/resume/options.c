/* options.c — gives a continued run its stored options.
 *
 * --resume and an elastic restart load every stored option.  A run also
 * stores the flags that it was given, as they were typed.  What a flag of a later command does:
 *
 *     it repeats a stored flag           nothing, so the values derived from it stay; but if a flag that
 *                                        used to override it is gone, it counts as changed
 *     it names the stored member again   sets its keys, and resets some that an earlier flag gave (stored_keys.c)
 *     otherwise                          overrides the stored option, unless changes.c refuses that;
 *                                        method.c has the options that are then derived again */

#include "base/declaration.h"
#include "base/mirror.h"
#include "base/scalar.h"
#include "base/spec/pairs.h"
#include "base/strbuf.h"
#include "data/json.h"
#include "parallel/plugin/plugins.h"
#include "plan/exchange/form.h"
#include "plan/method/validation.h"
#include "plan/plan.h"
#include "plan/request/names.h"
#include "plan/resume/method.h"
#include "plan/resume/repeated.h"
#include "plan/resume/resume.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The folder may have moved, the communicator is that of this start, and a trace is that of one
 * process. */
static bool belongs_to_launch(const char *name)
{
    return tally_config_field_is_of(name, "out comm trace");
}

/* request_fit_stored_batch restores --global-batch-size. */
static bool is_restored(const char *name)
{
    return !belongs_to_launch(name) && strcmp(name, "global_batch") != 0;
}

/* ---- the flags of a command ---- */

/* --sync has put this host's folder before the paths in a value. */
static void add_typed(tally_strbuf *text, const char *typed)
{
    const char *root = getenv(TALLY_SYNC_ROOT);

    if (root && *root)
        tally_strbuf_add_replacing(text, tally_passage_of(typed), root, "");
    else
        tally_strbuf_add_text(text, typed);
}

/* The result maps each name to its value as typed.  A game takes --model several times, so all
 * values of the highest origin count. */
static json_t *flags_of(const settings *s)
{
    json_t *flags = json_object();

    for (size_t i = 0; i < s->count; i++) {
        const setting *x = &s->at[i];
        TALLY_SCOPED_STRBUF text = {0};

        if (!x->typed || belongs_to_launch(x->name) ||
            x->origin < tally_settings_winner(s, x->name)->origin)
            continue;
        tally_strbuf_add_text(&text, tally_json_text_at(flags, x->name));
        if (text.n) tally_strbuf_add_text(&text, " ");
        add_typed(&text, x->typed);
        json_object_set_new(flags, x->name,
                            json_stringn(tally_strbuf_text(&text).at, text.n));
    }
    return flags;
}

static tally_status keep_flags(settings *s, const json_t *flags)
{
    TALLY_SCOPED char *text = json_dumps(flags, JSON_COMPACT);

    s->flags = text ? tally_settings_keep(s, text) : NULL;
    return s->flags ? TALLY_OK : TALLY_FAIL(MEMORY, "no memory for the options");
}

tally_status request_keep_flags(settings *request)
{
    json_auto_t *flags = flags_of(request);

    return keep_flags(request, flags);
}

/* Whether one of the flags hides a setting of that name.  With `mutually`, also the reverse. */
static bool is_hidden(json_t *flags, const char *name, bool mutually)
{
    for (void *at = json_object_iter(flags); at; at = json_object_iter_next(flags, at))
        if (tally_setting_hides(json_object_iter_key(at), name) ||
            (mutually && tally_setting_hides(name, json_object_iter_key(at))))
            return true;
    return false;
}

/* A run stores the contents of a model's file, which may have been edited since. */
static bool reads_model_file(const json_t *flags, const char *name)
{
    return tally_config_field_is_of(name, "model") &&
           (json_object_get(flags, "model.path") ||
            tally_spec_has_key(tally_json_text_at(flags, "model"), "path"));
}

/* The weights and the data cannot change, so what has defined them holds for a repeated flag too. */
static bool is_permanent(const char *name)
{
    const char *key = strchr(name, '.');

    return key && tally_config_field_is_of(name, "data model adapter") &&
           strcmp(key, ".dropout") != 0;
}

/* The stored flags that a command with these flags can end; NULL if the run has stored none. */
static json_t *revocable_flags(json_t *stored, const json_t *flags)
{
    json_t *revocable = json_copy(stored), *value;
    char option[TALLY_LABEL_MOST];
    const char *name;

    json_object_foreach(stored, name, value)
    {
        snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
        if (is_permanent(name) && !json_object_get(flags, name) &&
            json_equal(json_object_get(flags, option), json_object_get(stored, option)))
            json_object_del(revocable, name);
    }
    return revocable;
}

/* These options follow from each other: none overrides another, and a repeated one must not give way to a
 * changed one. */
static const char batch_options[] = "batch accumulate global_batch";

/* Whether an earlier flag has overridden this one, as --steps does --epochs, and is no longer given. */
static bool was_overridden(const char *name, const json_t *flags, json_t *earlier)
{
    const tally_about *strategy =
        strcmp(name, "strategy") == 0
            ? tally_spec_member(&tally_strategy_family, tally_json_text_at(flags, name))
            : NULL;
    const char *other;
    json_t *value;

    json_object_foreach(earlier, other, value)
    {
        if (tally_setting_hides(name, other) && !json_object_get(flags, other) &&
            !tally_config_field_is_of(other, batch_options) &&
            (!strategy || tally_strategy_value(strategy, other)))
            return true;
    }
    return false;
}

static json_t *changed_flags(json_t *flags, json_t *earlier)
{
    json_t *changed = json_object(), *value;
    bool changes_batch = false;
    const char *name;

    json_object_foreach(flags, name, value)
    {
        if (json_equal(value, json_object_get(earlier, name)) &&
            !reads_model_file(flags, name) && !was_overridden(name, flags, earlier))
            continue;
        json_object_set(changed, name, value);
        changes_batch |= tally_config_field_is_of(name, batch_options);
    }
    json_object_foreach(flags, name, value)
    {
        if (changes_batch && tally_config_field_is_of(name, batch_options))
            json_object_set(changed, name, value);
    }
    return changed;
}

/* The run's flags are now those of this command, and the earlier ones that still hold. */
static tally_status merge_flags(settings *s, json_t *earlier, json_t *flags,
                                json_t *changed)
{
    json_auto_t *merged = json_object();

    for (void *at = json_object_iter(earlier); at;
         at = json_object_iter_next(earlier, at))
        if (!is_hidden(changed, json_object_iter_key(at), true))
            json_object_set(merged, json_object_iter_key(at),
                            json_object_iter_value(at));
    json_object_update(merged, flags);
    return keep_flags(s, merged);
}

/* A repeated flag stays if a changed one would hide its stored value.  --strategy is no option
 * and has no stored value, so it moves to their origin. */
static void remove_repeated(settings *s, json_t *changed)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->count; i++) {
        setting x = s->at[i];
        const bool stays = belongs_to_launch(x.name) ||
                           json_object_get(changed, x.name) ||
                           is_hidden(changed, x.name, false);

        if (!stays && strcmp(x.name, "strategy") != 0) continue;
        if (!stays) x.origin = TALLY_FROM_MANIFEST;
        s->at[kept++] = x;
    }
    s->count = kept;
}

/* ---- a strategy that the stored flags lack ---- */

/* Naming the strategy that the run has changes no derived value. */
static void keep_stored_strategy(settings *s, const json_t *description)
{
    const setting *given = tally_settings_winner(s, "strategy");

    if (!given || !tally_settings_stored(s, "trainer") ||
        !method_has_strategy(description, NULL,
                             tally_spec_member(&tally_strategy_family, given->value)))
        return;
    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->at[i].name, "strategy") == 0) {
            s->at[i].origin = TALLY_FROM_MANIFEST;
            s->at[i].value = given->value;
        }
}

/* ---- all options ---- */

static json_t *stored_flags(const json_t *description)
{
    json_t *flags = json_object_get(description, "flags");

    return json_is_object(flags) ? flags : NULL;
}

/* Whether a flag needs the message of each rank, or equal bits of a run whose layout had one level. */
static bool needs_one_level(const recipe *r, const json_t *description)
{
    const double ranks = tally_json_number_at(description, "ranks", 1),
                 on_host = tally_json_number_at(description, "ranks_on_node_0", 1);

    return tally_conflict_find(&r->settings->selection, &(tally_conflict){0}) ||
           (plan_promises_equal_bits(r) && (on_host == 1 || on_host == ranks));
}

/* Two levels give way unless a flag has asked for them. */
static tally_status resolve_levels(settings *request, const json_t *description,
                                   const json_t *flags)
{
    TALLY_TRY(plan_resolve(request));
    const recipe r = recipe_of(request, NULL);

    if (!r.has[CAP_host_sums] || !needs_one_level(&r, description) ||
        request_overrides(request, "exchange.levels") ||
        json_object_get(flags, "exchange.levels") ||
        tally_spec_has_key(tally_json_text_at(flags, "exchange"), "levels"))
        return TALLY_OK;
    TALLY_TRY(tally_settings_set_from(request, TALLY_FROM_MANIFEST, NULL,
                                      "exchange.levels", "1"));
    return plan_resolve(request);
}

/* changed: the flags that override stored options.  earlier: those whose keys a changed spec resets. */
static tally_status load_options(settings *s, const char *folder,
                                 const json_t *description, const json_t *earlier,
                                 json_t *changed)
{
    resumed_batch batch = {0};

    if (stored_flags(description)) tally_micro_batches_read(&batch, description);
    s->resume.workers = batch.workers;
    remove_repeated(s, changed);
    TALLY_TRY(plugins_explain(tally_settings_read(s, folder, description, is_restored),
                              description));
    s->resume.is_resumed = true;
    s->inherits_micro_batches = false;
    if (!s->commands && json_object_get(description, "commands"))
        s->commands =
            tally_settings_keep(s, tally_json_text_at(description, "commands"));
    keep_stored_strategy(s, description);
    for (size_t i = 0; i < s->count; i++)
        if (s->at[i].origin > TALLY_FROM_MANIFEST)
            TALLY_TRY(stored_keys_keep(s, &s->at[i], earlier));
    TALLY_TRY(stored_keys_keep_undeclared(s));
    return resolve_levels(s, description, earlier);
}

static tally_status apply_flags(settings *request, const char *folder,
                                const json_t *description)
{
    json_auto_t *flags = flags_of(request);
    json_auto_t *kept = json_deep_copy(description);
    json_auto_t *earlier = revocable_flags(stored_flags(description), flags);
    json_auto_t *changed = changed_flags(flags, earlier);

    if (!changed || !kept) return TALLY_FAIL(MEMORY, "no memory for the options");
    TALLY_TRY(method_change(&(resumed_request){request, kept, flags, changed}, folder));
    TALLY_TRY(merge_flags(request, stored_flags(kept), flags, changed));
    return load_options(request, folder, kept, earlier, changed);
}

static void remove_settings(settings *s, const char *options)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->count; i++)
        if (!tally_config_field_is_of(s->at[i].name, options)) s->at[kept++] = s->at[i];
    s->count = kept;
}

/* The run's flags stay as they were typed, but with the new paths. */
static tally_status apply_repeated(settings *s, const char *folder,
                                   const json_t *description, repetition kind,
                                   const json_t *flags)
{
    json_auto_t *moved = json_copy(stored_flags(description));

    TALLY_TRY(repeated_keep_paths(s, kind,
                                  reads_model_file(flags, "model") ? PLACEMENT_OPTIONS
                                      " model"
                                                                   : PLACEMENT_OPTIONS,
                                  json_object_get(description, "options"), moved));
    TALLY_TRY(apply_flags(s, folder, description));
    return !moved || json_equal(moved, stored_flags(description))
               ? TALLY_OK
               : keep_flags(s, moved);
}

/* A job script must not undo a later change, so a command that the run has seen loses its flags, except
 * a model's file and new paths of its inputs.  Until a run is resumed, its flags are its only command. */
tally_status resume_command(settings *s, const char *folder, const json_t *description)
{
    json_auto_t *flags = flags_of(s);
    TALLY_SCOPED_STRBUF commands = {0};

    tally_strbuf_add_text(&commands, tally_json_text_at(description, "commands"));
    if (!commands.n) repeated_remember(&commands, stored_flags(description));
    const repetition kind = repeated_remember(&commands, flags);
    const bool is_repeated =
        kind != REPEATS_NOTHING && !json_object_get(description, "awaits_command");

    s->commands = tally_settings_keep(s, tally_strbuf_text(&commands).at);
    TALLY_TRY(is_repeated ? apply_repeated(s, folder, description, kind, flags)
                          : apply_flags(s, folder, description));
    s->resume.is_repeated = is_repeated;
    json_auto_t *now = json_loads(s->flags, 0, NULL), *lost = changed_flags(flags, now);

    s->resume.is_outdated =
        is_repeated && json_object_size(lost) > reads_model_file(flags, "model");
    return TALLY_OK;
}

/* The stored options that no longer hold if a program no longer sets a flag. */
static const struct dependents {
    const char *flag, *options;
} dependents[] = {
    {"strategy",  "trainer consistency mix outer exchange codec rule rate"},
    {"trainer",   "consistency"                                           },
    {"codec",     "exchange"                                              },
    {"aggregate", "exchange"                                              },
};

/* A program states all its settings again, so one that it omits is derived again, as is what followed from it.
 * If it leaves the data or the model to the stored run, it names only its changes, as a command does. */
static void forget_omitted(const settings *s, json_t *stored, json_t *kept)
{
    char option[TALLY_LABEL_MOST];
    const char *name;
    json_t *value;

    if ((json_object_get(stored, "data") && !tally_settings_given(s, "data")) ||
        (json_object_get(stored, "model") && !tally_settings_given(s, "model")))
        return;
    json_object_foreach(stored, name, value)
    {
        /* The derived keys of these options shape the checkpoint. */
        if (tally_settings_given(s, name) ||
            (strchr(name, '.') &&
             tally_config_field_is_of(name, "data model adapter trainer")))
            continue;
        snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
        method_forget(kept, strcmp(option, "rule") == 0 ? "rule rate" : option);
    }
    for (size_t i = 0; i < sizeof dependents / sizeof *dependents; i++)
        if (json_object_get(stored, dependents[i].flag) &&
            !tally_settings_given(s, dependents[i].flag))
            method_forget(kept, dependents[i].options);
}

tally_status resume_opening_run(settings *s, const char *folder,
                                const json_t *description, int ranks)
{
    json_t *stored = stored_flags(description);
    json_auto_t *kept = json_deep_copy(description);
    /* The supervisor of an elastic job may choose the threads for its present hosts. */
    json_auto_t *threads = json_pack("{s:n}", "threads");
    resumed_batch batch;

    if (!kept || !threads) return TALLY_FAIL(MEMORY, "no memory for the options");
    if (request_is_of_program(s)) {
        forget_omitted(s, stored, kept);
        TALLY_TRY(apply_flags(s, folder, kept));
    } else {
        if (stored) TALLY_TRY(keep_flags(s, stored));
        TALLY_TRY(load_options(s, folder, description, stored, threads));
    }
    request_read_stored_batch(s, description, &batch);
    TALLY_TRY(request_fit_stored_batch(s, &batch, ranks, s));
    return plan_resolve(s);
}

bool request_overrides(const settings *request, const char *name)
{
    const setting *x = tally_settings_winner(request, name);

    return x && x->origin > TALLY_FROM_MANIFEST;
}

static bool was_derived(const settings *request, const json_t *description,
                        const char *option)
{
    return stored_flags(description) &&
           !json_object_get(stored_flags(description), option) &&
           !request_overrides(request, option);
}

void request_read_stored_batch(const settings *request, const json_t *description,
                               resumed_batch *stored)
{
    *stored =
        (resumed_batch){.gives_batch = request_overrides(request, "batch"),
                        .gives_accumulate = request_overrides(request, "accumulate")};
    tally_micro_batches_read(stored, description);
    stored->has_derived_bucket = was_derived(request, description, "bucket");
    stored->has_derived_groups = was_derived(request, description, "groups");
    if (!tally_settings_stored(request, "trainer"))
        stored->has_idle_ranks = stored->has_chosen_servers = false;
    if (request_overrides(request, "trainer") ||
        request_overrides(request, "trainer.servers"))
        stored->has_chosen_servers = false;
}

tally_status request_fit_stored_batch(const settings *request,
                                      const resumed_batch *stored, int ranks,
                                      settings *plan)
{
    tally_config o = *request->resolved;
    const uint64_t servers = stored->replicas - stored->workers;
    char count[24], trainer[48];

    if (stored->replicas * stored->stages != (uint64_t)ranks) {
        if (stored->has_derived_bucket) remove_settings(plan, "bucket");
        if (stored->has_derived_groups) remove_settings(plan, "groups");
    }
    /* Dedicated servers keep their share of fewer ranks. */
    if (stored->has_chosen_servers && servers > 1 &&
        (uint64_t)ranks < stored->replicas) {
        snprintf(count, sizeof count, "%" PRIu64,
                 tally_max(servers * (uint64_t)ranks / stored->replicas, 1));
        snprintf(trainer, sizeof trainer, "server:servers=%s", count);
        o.trainer = trainer;
        TALLY_TRY(tally_settings_set(plan, "trainer.servers", count));
    }
    if (!tally_micro_batches_fit(stored, (uint64_t)ranks, &o)) return TALLY_OK;
    snprintf(count, sizeof count, "%" PRIu64, o.global_batch);
    if (o.global_batch != request->resolved->global_batch)
        TALLY_TRY(tally_settings_set(plan, "global_batch", count));
    snprintf(count, sizeof count, "%" PRIu64, o.batch);
    TALLY_TRY(tally_settings_set(plan, "batch", count));
    snprintf(count, sizeof count, "%" PRIu64, o.accumulate);
    return tally_settings_set(plan, "accumulate", count);
}
