/* resolve.c — resolves settings to one set of options.
 *
 *     member     of a family, and the rate: request/precedence.c and implied.c decide
 *     options    the member's defaults, then the pairs of that spec, then the keys
 *                ("rule.beta2") whose origin is not lower than the spec's
 *
 * Keys are checked here, when their member is known. */

#include "base/aliases.h"
#include "base/option.h"
#include "base/spec/pairs.h"
#include "base/text.h"
#include "model/pretrained/classifier/classifier.h"
#include "plan/method/implied.h"
#include "plan/method/micro_batches.h"
#include "plan/method/validation.h"
#include "plan/request/names.h"
#include "train/research/task/task.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char who[] = "tally train"; /* the prefix of errors in plain options */

/* A source without the key regression has classes unless it is given a target. */
static bool is_implied(const settings *s, const setting *x, const tally_about *about)
{
    return strcmp(x->name, "data.regression") == 0 &&
           *tally_alias_truth(x->value) == 'f' && tally_options_find(about, "label") &&
           !tally_options_find(about, "regression") &&
           !tally_settings_winner(s, "data.target");
}

/* Sets the keys of a family on its member's options, lowest origin first; a spec that
 * is a word has none. */
static tally_status set_keys(const settings *s, const tally_option *o,
                             tally_origin from, const tally_about *about, void *opened)
{
    char member[2 * TALLY_LABEL_MOST], flag[TALLY_LABEL_MOST];
    const bool may_be_replaced =
        s->is_provisional &&
        tally_config_field_is_of(o->name, "schedule consistency clip");

    if (s->is_provisional && strcmp(o->name, "rule") == 0) return TALLY_OK;
    snprintf(member, sizeof member, "%s %.63s", tally_flag_label(o->name, flag),
             tally_member_label(tally_settings_family(o->name), about->name));
    for (size_t i = 0; i < s->derived_count; i++) {
        const derived_value *d = &s->derived[i];
        const char *key = tally_setting_key(&(setting){.name = d->name}, o->name);

        if (key) TALLY_TRY(tally_options_set(member, about, opened, key, d->value));
    }
    for (tally_origin origin = from; origin <= TALLY_FROM_COMMAND; origin++) {
        for (size_t i = 0; i < s->count; i++) {
            const setting *x = &s->at[i];
            const char *key =
                x->origin == origin ? tally_setting_key(x, o->name) : NULL;

            if (key && !is_implied(s, x, about) &&
                (!may_be_replaced || tally_options_find(about, key)))
                TALLY_TRY(tally_setting_locate(
                    x->where, tally_options_set(member, about, opened, key, x->value)));
        }
    }
    return TALLY_OK;
}

/* The member that may imply options of a family's members, or NULL. */
static const tally_about *implier_of(const settings *s, const tally_family *family)
{
    const char *option = family == &tally_model_family      ? "trainer"
                         : family == &tally_exchange_family ? "adapter"
                                                            : NULL;

    if (!option || !s->selection.count) return NULL;
    const tally_about *member = tally_selection_option(&s->selection, option)->member;
    const setting *model = tally_settings_winner(s, "model"); /* it is resolved later */

    if (member || family != &tally_exchange_family || !model) return member;
    return tally_spec_member(&tally_model_family, model->value);
}

/* Sets the keys that another member implies ("gamlp.init=uniform"), unless the spec has them. */
static tally_status set_implied(const tally_about *implier, const char *spec,
                                const tally_about *about, void *opened)
{
    char key[2 * TALLY_LABEL_MOST], value[TALLY_IMPLIED_MOST];

    for (const tally_option *o = about->options; implier && o && o->name; o++) {
        snprintf(key, sizeof key, "%s.%s", about->name, o->name);
        const tally_substring implied = tally_implied_default(implier, key);

        if (!implied.at || tally_spec_value(about, spec, o->name).at) continue;
        snprintf(value, sizeof value, "%.*s", (int)implied.length, implied.at);
        TALLY_TRY(tally_options_set(about->name, about, opened, o->name, value));
    }
    return TALLY_OK;
}

/* With a loss or class weights of the user's, the label of a table is not tested for counts. */
static bool insists_on_classes(const settings *s, const tally_family *family,
                               const char *spec)
{
    return family == &tally_source_family &&
           tally_spec_provides(family, spec, "csv_columns") &&
           (tally_settings_given(s, "loss") ||
            tally_settings_given(s, "class_weights")) &&
           !tally_settings_winner(s, "data.target") &&
           !tally_spec_has_key(spec, "target") &&
           !tally_spec_has_key(spec, "regression") && !tally_settings_stored(s, "data");
}

/* "adam" and "beta2=0.9" -> "adam:beta1=0.9,beta2=0.9,...", behind what text has. */
static tally_status resolve_member(const settings *s, const tally_option *o,
                                   tally_origin from, const char *spec, char *text,
                                   size_t most)
{
    const tally_family *family = tally_settings_family(o->name);
    const tally_about word = {.name = spec}, *about = &word;
    void *opened = NULL;
    tally_status status;
    size_t used = strlen(text);

    if (!tally_spec_is_word(family, spec))
        TALLY_TRY(tally_family_open(family, spec, &about, &opened));
    status = set_implied(implier_of(s, family), spec, about, opened);
    if (!status && insists_on_classes(s, family, spec))
        status = tally_options_set(o->name, about, opened, "regression", "false");
    if (!status) status = set_keys(s, o, from, about, opened);
    if (used) tally_text_append(text, most, &used, "+");
    if (!status) status = tally_spec_print(about, opened, text + used, most - used);
    tally_options_close(about, opened);
    return status;
}

static tally_status resolve_family(const settings *s, const tally_option *o,
                                   const char *otherwise, char *text, size_t most)
{
    char spec[TALLY_SPEC_MOST], one[TALLY_SPEC_MOST];
    const char *left = spec;
    tally_origin from;

    text[0] = '\0';
    TALLY_TRY(tally_settings_spec(s, o, otherwise, spec, &from));
    while (left) {
        tally_spec_take_member(tally_settings_family(o->name), &left, one);
        TALLY_TRY(resolve_member(s, o, from, one, text, most));
    }
    return TALLY_OK;
}

bool tally_config_is_default(const char *name, const char *value)
{
    static const settings nothing = {0};
    const tally_option *o = tally_settings_option(name);
    char text[TALLY_SPEC_MOST];

    return tally_settings_family(name) &&
           resolve_family(&nothing, o, o->initial, text, sizeof text) == TALLY_OK &&
           strcmp(text, value) == 0;
}

static tally_status select_members(settings *s, tally_choice *c, const char *specs)
{
    bool changed = !tally_config_is_default(c->option->name, specs);
    char one[TALLY_SPEC_MOST];

    while (specs) {
        tally_spec_take_member(tally_settings_family(c->option->name), &specs, one);
        TALLY_TRY(tally_selection_set(&s->selection, c, one, changed));
    }
    return TALLY_OK;
}

/* A trainer with the name of a task, such as --trainer meta:inner=3, selects that task with
 * its own options.  text: the task as it was resolved without this rule. */
static tally_status take_task_of_trainer(const settings *s, tally_choice *task,
                                         char text[TALLY_SPEC_MOST])
{
    const tally_choice *trainer = tally_selection_option(&s->selection, "trainer");
    const setting *given = tally_settings_given(s, "task");

    if (!tally_spec_member(&tally_task_family, trainer->value)) return TALLY_OK;
    if (given && given->origin > TALLY_FROM_MANIFEST &&
        strcmp(text, trainer->value) != 0)
        return TALLY_FAIL(
            OPTION,
            "--trainer %s selects --task %s with the trainer's options; remove --trainer or --task",
            trainer->member->name, trainer->member->name);
    snprintf(text, TALLY_SPEC_MOST, "%s", trainer->value);
    task->implied_by = trainer;
    task->given = false;
    return TALLY_OK;
}

static bool starts_pretrained(const settings *s)
{
    const tally_choice *model = tally_selection_option(&s->selection, "model");

    return model->member &&
           tally_provides(model->member, model->keys, "pretrained_weights");
}

/* Keys that only the option's own default has, as in --momentum 0.8, select that default. */
static bool keys_reject_fallback(const settings *s, const tally_choice *c,
                                 const char *value, char scratch[TALLY_SPEC_MOST])
{
    const tally_option *o = c->option;

    if (!c->is_fallback || !resolve_family(s, o, value, scratch, TALLY_SPEC_MOST))
        return false;
    const bool fits = !resolve_family(s, o, o->initial, scratch, TALLY_SPEC_MOST);
    tally_error_clear();
    return fits;
}

/* A resumed run keeps its precision, and a trainer that reads none has the default.  Otherwise the CPUs
 * decide an automatic one when the run opens. */
static void settle_precision(const settings *s, char spec[TALLY_SPEC_MOST])
{
    const tally_choice *c = tally_selection_option(&s->selection, "compute");
    const char *settled =
        c->read ? tally_settings_stored(s, "compute") : c->option->initial;

    if (settled &&
        tally_spec_provides(&tally_precision_family, spec, "automatic_precision"))
        snprintf(spec, TALLY_SPEC_MOST, "%s", settled);
}

/* config has the option's default before, and its value afterwards. */
static tally_status resolve_option(settings *s, const tally_dropped *dropped,
                                   tally_choice *c, tally_config *config)
{
    const tally_option *o = c->option;
    char text[TALLY_SPEC_MOST], implied[TALLY_IMPLIED_MOST];
    char initial[TALLY_OPTION_TEXT_MOST];
    const char *value = tally_settings_value(s, o);
    const derived_value *derived = tally_derived_find(s, o->name);

    if (c->strategy && strcmp(o->name, "rate") == 0 && starts_pretrained(s)) {
        c->strategy = NULL; /* its learning rate is for training from scratch */
        value = NULL;
    }
    if (!value && derived && derived->value) {
        value = derived->value;
        c->implied_by = tally_selection_option(&s->selection, "recipe");
    }
    if (!value) value = tally_implied_value(&s->selection, dropped, c, implied);
    if (!value) return TALLY_OK;
    if (tally_settings_family(o->name)) {
        if (keys_reject_fallback(s, c, value, text)) {
            value = o->initial;
            c->implied_by = NULL;
            c->is_fallback = false;
        }
        TALLY_TRY(resolve_family(s, o, value, text, sizeof text));
        if (strcmp(o->name, "compute") == 0) settle_precision(s, text);
        if (strcmp(o->name, "task") == 0) TALLY_TRY(take_task_of_trainer(s, c, text));
        TALLY_TRY(tally_options_set(who, &tally_config_about, config, o->name, text));
        return select_members(s, c, text);
    }
    tally_options_get(&tally_config_about, config, o->name, initial);
    TALLY_TRY(tally_options_set(who, &tally_config_about, config, o->name, value));
    tally_options_get(&tally_config_about, config, o->name, text);
    return tally_selection_set(&s->selection, c, text, strcmp(text, initial) != 0);
}

/* Weights that batch normalization follows are large, and need larger steps. */
static double rate_factor(const settings *s, const tally_choice *rate,
                          const tally_config *config)
{
    tally_pretrained_config c;
    tally_classifier o;

    if (rate->implied_by == tally_selection_option(&s->selection, "model") &&
        tally_classifier_of(config->model, &c, &o) && !o.backbone &&
        c.architecture->rate_factor > 0)
        return c.architecture->rate_factor;
    return 1;
}

double tally_settings_implied_number(const settings *s, const char *name)
{
    tally_choice *c = tally_selection_option(&s->selection, name);
    const tally_choice before = *c;
    char buffer[TALLY_IMPLIED_MOST];
    double value = strtod(
        tally_implied_value(&s->selection, &(tally_dropped){0}, c, buffer), NULL);

    if (strcmp(name, "rate") == 0) value *= rate_factor(s, c, s->resolved);
    *c = before;
    return value;
}

static tally_status resolve_options(settings *s, const tally_dropped *dropped,
                                    tally_config *config)
{
    tally_choice *order[TALLY_CHOICES_MOST];
    size_t count = tally_implied_order(&s->selection, order);

    for (size_t i = 0; i < count; i++) {
        tally_choice *c = order[i];
        const setting *given = tally_settings_given(s, c->option->name);

        c->given = given != NULL;
        if (given) snprintf(c->flag, sizeof c->flag, "%s", given->flag);
        c->strategy = tally_settings_strategy(s, c->option->name);
    }
    for (size_t i = 0; i < count; i++)
        TALLY_TRY(resolve_option(s, dropped, order[i], config));
    config->rate *=
        rate_factor(s, tally_selection_option(&s->selection, "rate"), config);
    return TALLY_OK;
}

/* A failure leaves the options as they were.  The number of ranks is not known yet:
 * implied defaults must suit any. */
static tally_status resolve(settings *s, const tally_dropped *dropped)
{
    const tally_facts facts = {.several_ranks = true,
                               .own_objective = s->job.own_objective};
    settings next = *s;
    void *fresh = NULL;
    tally_status status = tally_selection_open(&next.selection, facts);

    if (!status) status = tally_options_open(who, &tally_config_about, NULL, &fresh);
    if (!status) status = resolve_options(&next, dropped, fresh);
    if (!status && tally_micro_batches_are_open(&next, fresh))
        tally_micro_batches_divide(fresh);
    tally_selection_close(status ? &next.selection : &s->selection);
    tally_options_close(&tally_config_about, status ? fresh : s->resolved);
    if (status) return status;
    s->selection = next.selection;
    s->resolved = fresh;
    return TALLY_OK;
}

void tally_settings_fit_warmup(settings *s, uint64_t steps)
{
    if (s->resume.is_resumed && steps && s->resolved->warmup > steps)
        s->resolved->warmup = steps;
    if (tally_settings_given(s, "warmup") && !s->job.only_evaluates) return;
    if (steps && s->resolved->warmup > steps / 10) s->resolved->warmup = steps / 10;
}

/* tally_implied_drop, with a message about the default that it has dropped. */
static bool drop_default(settings *s, tally_dropped *dropped)
{
    char own[TALLY_CHOICE_TEXT_MOST], other[TALLY_CHOICE_TEXT_MOST],
        text[3 * TALLY_CHOICE_TEXT_MOST];
    const tally_dropped before = *dropped;
    tally_conflict conflict;

    if (!tally_conflict_find(&s->selection, &conflict) ||
        !tally_implied_drop(&s->selection, &conflict, dropped))
        return false;
    for (size_t i = 0; i < s->selection.count; i++) {
        const tally_choice *c = &s->selection.at[i];
        const tally_choice *cause =
            conflict.subject == c ? conflict.other : conflict.subject;

        if (before.sources[i] == dropped->sources[i] || !c->read || !cause) continue;
        /* What an option implies in general need not suit the member that it has. */
        if (cause == c->implied_by) continue;
        snprintf(text, sizeof text, "%s is not used with %s",
                 tally_choice_describe(c, own), tally_choice_describe(cause, other));
        s->dropped[i] = tally_settings_keep(s, text);
    }
    return true;
}

tally_status tally_settings_resolve(settings *s)
{
    tally_dropped dropped = {0};

    TALLY_TRY(tally_players_assign(s));
    TALLY_TRY(tally_config_detect_data(s));
    memset(s->dropped, 0, sizeof s->dropped);
    do
        TALLY_TRY(resolve(s, &dropped));
    while (drop_default(s, &dropped));
    if (tally_implied_restore(&s->selection, &dropped)) TALLY_TRY(resolve(s, &dropped));
    for (size_t i = 0; i < s->selection.count; i++)
        if (!dropped.sources[i]) s->dropped[i] = NULL;
    tally_settings_fit_warmup(s, s->resolved->steps);
    return TALLY_OK;
}
