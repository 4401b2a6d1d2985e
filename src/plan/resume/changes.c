/* changes.c — how the options of a resumed run differ from those of its checkpoint. */

#include "plan/resume/changes.h"

#include "base/aliases.h"
#include "base/mirror.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "data/json.h"
#include "data/messages/advice.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- classes ---- */

static tally_option_class declared_class(const tally_choice *c, const char *name,
                                         tally_option_class otherwise)
{
    static const char *const words[] = {[TALLY_DEFINES_NOTHING] = "nothing",
                                        [TALLY_DEFINES_METHOD] = "method",
                                        [TALLY_DEFINES_PROBLEM] = "problem",
                                        [TALLY_DEFINES_START] = "start"};
    tally_substring word;
    tally_clause clause;

    for (const char *text = c->declaration;
         tally_clause_next(&text, TALLY_DEFINES, &clause);) {
        if (!tally_substring_next(&clause.words, &word) ||
            !tally_clause_applies(&clause, c->member, c->keys) ||
            !(tally_clause_has(&clause, (tally_substring){name, strlen(name)}) ||
              tally_clause_has(&clause, (tally_substring){"*", 1})))
            continue;
        for (size_t i = 0; i < sizeof words / sizeof *words; i++)
            if (tally_substring_is(word, words[i])) return (tally_option_class)i;
    }
    return otherwise;
}

bool changes_share_state(const tally_about *a, const tally_about *b)
{
    return a && b &&
           ((a->slots && a->slots == b->slots) ||
            (tally_provides(a, NULL, "momentum_sgd") &&
             tally_provides(b, NULL, "momentum_sgd")));
}

static const tally_about *stored_member(const json_t *description, const char *option)
{
    return tally_spec_member(
        tally_settings_family(option),
        tally_json_text_at(json_object_get(description, "options"), option));
}

static bool returns_signs(const tally_about *exchange, const tally_about *aggregate)
{
    return (exchange &&
            ((const tally_exchange_ops *)(const void *)exchange)->form == TALLY_BITS) ||
           (aggregate && tally_provides(aggregate, NULL, "sign_aggregate"));
}

bool changes_outer_scale(const json_t *description, const tally_about *exchange,
                         const tally_about *aggregate)
{
    const tally_about *mix = stored_member(description, "mix");

    return mix && tally_options_find(mix, "rate") &&
           returns_signs(exchange, aggregate) !=
               returns_signs(stored_member(description, "exchange"),
                             stored_member(description, "aggregate"));
}

/* ---- messages ---- */

static void append(char text[CHANGES_TEXT_MAX], const char *separator, const char *more)
{
    size_t used = strlen(text);

    tally_text_append(text, CHANGES_TEXT_MAX, &used, "%s%s", used ? separator : "",
                      more);
}

void changes_add(change_list *l, const char *option, const char *key,
                 const char *before, const char *after)
{
    char standard[TALLY_FLAG_MOST], flag[2 * TALLY_FLAG_MOST],
        text[2 * CHANGES_TEXT_MAX];

    snprintf(flag, sizeof flag, "%s%s%.60s",
             strcmp(option, "strategy") == 0 ? "--strategy"
                                             : tally_option_flag(option, standard),
             key ? "." : "", key ? key : "");
    after = *after ? after : "none";
    snprintf(text, sizeof text, "%s from %.200s to %.200s", flag,
             *before ? before : "none", after);
    append(l->text, ", ", text);
    snprintf(text, sizeof text, "with%s %s%s%.200s", *before ? "" : "out", flag,
             *before ? " " : "", *before ? TALLY_QUOTED(before) : "");
    append(l->before, ", ", text);
    snprintf(text, sizeof text, "%s %.200s", flag, TALLY_QUOTED(after));
    append(l->after, " ", text);
}

/* --init-from inherits the model and the schema, but not the data. */
tally_status changes_refuse(const change_list *l, const char *folder,
                            const json_t *description)
{
    const char *data =
        tally_json_text_at(json_object_get(description, "flags"), "data");
    const bool repeats_data = *data && !strstr(l->after, "--data ");

    return TALLY_FAIL(
        MISMATCH,
        "%sa resumed run cannot change %s: resume %s, or start a new run from its weights with tally train --init-from %s%s%s %s --output DIR",
        l->has_other_data ? "the run was trained on different data, and " : "", l->text,
        l->before, TALLY_QUOTED(tally_mirror_original(folder)),
        repeats_data ? " --data " : "", repeats_data ? TALLY_QUOTED(data) : "",
        l->after);
}

/* ---- comparing ---- */

typedef struct comparison {
    option_changes *changes;
    const tally_choice *now;
    const char *stored;
    const settings *settings;
    const json_t *schema;
    bool differs;
} comparison;

static bool is_count(const char *text, json_int_t count)
{
    uint64_t given;

    return tally_text_count(text, &given) && given == (uint64_t)count;
}

/* Whether the value says what the run has inferred, or was told in another way. */
static bool agrees(const char *key, const char *value, const json_t *schema)
{
    const json_t *label = json_object_get(schema, "label");
    const bool has_classes = !label || json_object_get(label, "words");

    if (strcmp(key, "regression") == 0)
        return strcmp(tally_alias_truth(value), has_classes ? "true" : "false") != 0;
    if (strcmp(key, "features") == 0)
        return is_count(value, json_integer_value(json_object_get(schema, "features")));
    if (strcmp(key, "label") != 0 && (strcmp(key, "target") != 0 || has_classes))
        return false;
    return strcasecmp(value, tally_json_text_at(label, "name")) == 0 ||
           is_count(value, json_integer_value(json_object_get(schema, "at")) + 1);
}

static bool is_typed(const comparison *c, const char *key)
{
    const char *stored = tally_settings_stored(c->settings, c->now->option->name),
               *value = tally_settings_key(c->settings, c->now, key).at;

    return stored && value && value != tally_spec_value(c->now->member, stored, key).at;
}

static void note(comparison *c, tally_option_class defines, const char *key,
                 const char *before, const char *after)
{
    const char *option = c->now->option->name,
               *state = tally_option_resume_of(option).state;
    option_changes *all = c->changes;

    c->differs = true;
    if (defines == TALLY_DEFINES_START && key && is_typed(c, key) &&
        !agrees(key, after, c->schema))
        changes_add(&all->start, option, key, before, after);
    if (defines == TALLY_DEFINES_PROBLEM) {
        changes_add(&all->problem, option, key, before, after);
    } else if (defines == TALLY_DEFINES_METHOD) {
        changes_add(&all->method, option, key, before, after);
        if (state) append(all->reset, " ", state);
    } else if ((*before || *after) &&
               tally_config_field_is_of(
                   option, "rate rate_scaling rate_reference schedule warmup")) {
        changes_add(&all->rate, option, key, before, after);
    } else if (state && !strstr(all->altered, state)) {
        append(all->altered, " ", state);
    }
}

/* A key that the stored spec lacks has its default, and then resets no state. */
static void compare_keys(comparison *c, const char *spec)
{
    const tally_family *family = tally_settings_family(c->now->option->name);
    char before[TALLY_SPEC_MOST], after[TALLY_SPEC_MOST];
    const tally_about *old_member = NULL, *member = NULL;
    void *old_keys = NULL, *keys = NULL;
    const bool are_valid =
        !tally_family_open(family, c->stored, &old_member, &old_keys) &&
        !tally_family_open(family, spec, &member, &keys);

    if (!are_valid) tally_error_clear();
    for (const tally_option *o = are_valid ? member->options : NULL; o && o->name;
         o++) {
        const tally_option *old = tally_options_find(old_member, o->name);
        const tally_option_class defines = declared_class(
            c->now, o->name, tally_option_resume_of(c->now->option->name).keys);

        if (old && !tally_option_print(old, old_keys, before, sizeof before) &&
            !tally_option_print(o, keys, after, sizeof after) &&
            strcmp(before, after) != 0 &&
            (defines != TALLY_DEFINES_METHOD || tally_spec_has_key(c->stored, o->name)))
            note(c, defines, o->name, before, after);
    }
    if (old_keys) tally_options_close(old_member, old_keys);
    if (keys) tally_options_close(member, keys);
}

static void name_member(const tally_family *family, const char *spec,
                        char name[TALLY_LABEL_MOST])
{
    const tally_about *member = tally_spec_member(family, spec);

    if (member) spec = tally_member_label(family, member->name);
    snprintf(name, TALLY_LABEL_MOST, "%.*s", (int)strcspn(spec, ":"), spec);
}

static void compare_members(comparison *c, const char *spec, tally_option_class defines)
{
    const char *option = c->now->option->name;
    const tally_family *family = tally_settings_family(option);
    char before[TALLY_LABEL_MOST], after[TALLY_LABEL_MOST];

    name_member(family, c->stored, before);
    name_member(family, spec, after);
    if (strcmp(before, after) != 0) {
        if (family != &tally_rule_family ||
            !changes_share_state(tally_spec_member(family, c->stored),
                                 c->now->member)) {
            note(c, defines, NULL, before, after);
            return;
        }
        changes_add(&c->changes->method, option, NULL, before, after);
    }
    if (c->now->member) compare_keys(c, spec);
}

/* Returns whether the option differs at all.  The stored run may lack it. */
static bool compare(option_changes *changes, const settings *s,
                    const json_t *description, const tally_option *o)
{
    const json_t *options = json_object_get(description, "options");
    comparison c = {changes, tally_selection_option(&s->selection, o->name),
                    tally_json_text_at(options, o->name), s,
                    json_object_get(description, "schema")};
    const tally_option_class defines =
        declared_class(tally_selection_option(&s->selection, "trainer"), o->name,
                       tally_option_resume_of(o->name).value);
    char now[TALLY_SPEC_MOST];

    if (!options || (!*c.stored && o->initial) ||
        tally_option_print(o, s->resolved, now, sizeof now) ||
        strcmp(c.stored, now) == 0)
        return false;
    if (tally_settings_family(o->name))
        compare_members(&c, now, defines);
    else if (*c.stored || strcmp(now, "none") != 0)
        note(&c, defines, NULL, c.stored, now);
    if (!c.differs)
        note(&(comparison){changes, c.now}, TALLY_DEFINES_NOTHING, NULL, "", "");
    return c.differs;
}

bool changes_has(const settings *s, const json_t *description, const char *option)
{
    return compare(&(option_changes){0}, s, description, tally_settings_option(option));
}

/* The initial weights and the schema of the data are decided once, when a run begins.  Without a stored
 * schema, the source infers it again. */
tally_status changes_refuse_ignored(const settings *s, const char *folder,
                                    const json_t *description)
{
    option_changes changes = {0};

    compare(&changes, s, description, tally_settings_option("model"));
    if (json_object_get(description, "schema"))
        compare(&changes, s, description, tally_settings_option("data"));
    return changes.start.text[0] ? changes_refuse(&changes.start, folder, description)
                                 : TALLY_OK;
}

/* Such a server counts its updates, not the steps, so the optimizer's bias correction differs. */
static bool updates_per_push(const char *trainer)
{
    return tally_spec_provides(&tally_trainer_family, trainer, "server_ranks") &&
           !tally_spec_provides(&tally_trainer_family, trainer, "sharded_table");
}

/* Under --zero, an optimizer can take its state from the weights only when the run begins. */
static bool can_restart_optimizer(const settings *s)
{
    const tally_rule_ops *rule =
        (const void *)tally_spec_member(&tally_rule_family, s->resolved->rule);

    return !s->resolved->zero || !rule || !rule->start;
}

option_changes changes_find(const settings *s, const json_t *description,
                            bool has_other_data)
{
    const json_t *options = json_object_get(description, "options");
    /* A trainer without a server has only the unread default of --consistency. */
    const bool has_same_trainer =
        tally_spec_member(&tally_trainer_family,
                          tally_json_text_at(options, "trainer")) ==
        tally_spec_member(&tally_trainer_family, s->resolved->trainer);
    option_changes changes = {.problem.has_other_data = has_other_data};

    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if ((has_other_data || strcmp(o->name, "data") != 0) &&
            (has_same_trainer || strcmp(o->name, "consistency") != 0))
            compare(&changes, s, description, o);
    if (changes.problem.text[0]) {
        if (can_restart_optimizer(s)) append(changes.reset, " ", "rule");
        append(changes.altered, " ", "exchange aggregate mix own outer estimator");
    }
    if (updates_per_push(tally_json_text_at(options, "trainer")) !=
            updates_per_push(s->resolved->trainer) &&
        json_object_get(options, "trainer"))
        append(changes.reset, " ", "rule");
    if (changes_outer_scale(description,
                            tally_selection_option(&s->selection, "exchange")->member,
                            tally_selection_option(&s->selection, "aggregate")->member))
        append(changes.reset, " ", "outer");
    /* A server's progress has the optimizer's step count.  ADMM's variables follow the seed's order. */
    if ((tally_config_field_is_of("rule", changes.reset) &&
         tally_selection_has(&s->selection, "server_ranks")) ||
        (tally_selection_has(&s->selection, "full_batch") &&
         changes_has(s, description, "seed")))
        append(changes.reset, " ", "trainer");
    return changes;
}
