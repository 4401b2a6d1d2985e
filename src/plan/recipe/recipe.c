/* recipe.c — how the rules read options, and how they store values. */

#include "plan/recipe/recipe.h"

#include "base/option.h"
#include "base/text.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { NUMBER_MAX = 32 };

double recipe_clamp(double x, double min, double max)
{
    return fmin(fmax(x, min), max);
}

/* ---- reading ---- */

const tally_choice *plan_choice(const recipe *r, const char *option)
{
    return tally_selection_option(&r->settings->selection, option);
}

/* --global-batch-size overrides the batch size of a run file or a stored run. */
bool plan_is_given(const settings *s, const char *option)
{
    const setting *own = tally_settings_winner(s, option);
    const setting *global = tally_settings_winner(s, "global_batch");

    return own &&
           !(global && s->resolved->global_batch && own->origin < global->origin &&
             tally_config_field_is_of(option, "batch accumulate"));
}

bool plan_is_new_option(const settings *s, const char *option)
{
    return !s->resume.is_resumed ||
           (s->resume.changes_method && !tally_settings_stored(s, option));
}

bool recipe_uses(const recipe *r, const char *names)
{
    tally_substring words = {names, strlen(names)}, word;

    while (tally_substring_next(&words, &word))
        if (tally_selection_find(&r->settings->selection, NULL, word)) return true;
    return false;
}

/* Of an option, or of the option that has this key. */
static const tally_choice *choice_of(const recipe *r, const char *name)
{
    char option[TALLY_FLAG_MOST];

    snprintf(option, sizeof option, "%.*s", (int)strcspn(name, "."), name);
    return plan_choice(r, option);
}

static const tally_option *find_key(const tally_choice *c, const char *key)
{
    return c->member ? tally_options_find(c->member, strchr(key, '.') + 1) : NULL;
}

double recipe_number(const recipe *r, const char *key)
{
    const tally_choice *c = choice_of(r, key);
    const tally_option *o = find_key(c, key);

    if (!o) return 0;
    const void *field = (const char *)c->keys + o->offset;

    if (o->kind == TALLY_COUNT) return (double)*(const uint64_t *)field;
    if (o->kind == TALLY_TEXT && *(char *const *)field)
        return strtod(*(char *const *)field, NULL); /* a count or a word */
    return o->kind == TALLY_REAL && !isnan(*(const double *)field)
               ? *(const double *)field
               : 0;
}

tally_substring recipe_given(const recipe *r, const char *key)
{
    return tally_settings_key(r->settings, choice_of(r, key), strchr(key, '.') + 1);
}

/* Only in a new plan do the facts add keys to a member that is named. */
bool recipe_is_open(const recipe *r, const char *name)
{
    const tally_choice *c = choice_of(r, name);
    const bool is_named = plan_is_given(r->settings, c->option->name);
    const char *complete = r->settings->complete_specs;

    if (!strchr(name, '.')) return !is_named;
    if (r->overrides_keys) return find_key(c, name);
    if (is_named && complete && tally_config_field_is_of(name, complete)) return false;
    return find_key(c, name) && !recipe_given(r, name).at &&
           !(is_named && r->facts && !plan_is_new_option(r->settings, c->option->name));
}

/* ---- storing ---- */

/* A key may change what its member provides. */
void recipe_store(recipe *r, const char *name, const char *value, const char *reason)
{
    const derived_value derived = {name, value, reason};

    if (r->status) return;
    r->status = r->facts ? tally_derived_apply(r->settings, derived)
                         : tally_derived_add(r->settings, derived);
    if (r->facts && strchr(name, '.'))
        tally_selection_capabilities(&r->settings->selection, r->has);
}

void recipe_choose(recipe *r, const char *name, const char *value, const char *reason)
{
    if (recipe_is_open(r, name)) recipe_store(r, name, value, reason);
}

double recipe_round(double value)
{
    char number[NUMBER_MAX];

    snprintf(number, sizeof number, "%.2g", value);
    return strtod(number, NULL);
}

void recipe_set(recipe *r, const char *name, double value, const char *reason, ...)
{
    char number[NUMBER_MAX], text[RECIPE_REASON_MAX];
    va_list arguments;

    snprintf(number, sizeof number, "%.2g", value);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    recipe_choose(r, name, number, text);
}

void recipe_set_count(recipe *r, const char *name, double count, const char *reason,
                      ...)
{
    char number[NUMBER_MAX], text[RECIPE_REASON_MAX];
    va_list arguments;

    snprintf(number, sizeof number, "%.0f", count);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    recipe_choose(r, name, number, text);
}

void recipe_set_rate(recipe *r, double rate, const char *reason, ...)
{
    char text[RECIPE_REASON_MAX];
    size_t used = strlen(r->rate_reason);
    va_list arguments;

    r->rate = recipe_round(rate);
    va_start(arguments, reason);
    vsnprintf(text, sizeof text, reason, arguments);
    va_end(arguments);
    tally_text_append(r->rate_reason, sizeof r->rate_reason, &used, "%s%s",
                      used ? "; " : "", text);
}

void recipe_scale_rate(recipe *r, double factor, const char *cause)
{
    if (fabs(factor - 1) > 0.05)
        recipe_set_rate(r, factor * r->rate, "x %.2g for %s", factor, cause);
}

void recipe_set_momentum(recipe *r, double momentum, const char *reason)
{
    if (r->has[CAP_sign_updates] || r->has[CAP_orthogonal_updates] ||
        (r->has[CAP_worker_momentum] && r->has[CAP_update_per_push]))
        recipe_set(r, "rule.beta", momentum, "%s", reason);
    recipe_set(r, "rule.beta1", momentum, "%s", reason);
}

void recipe_set_embedding_ratio(recipe *r, double ratio)
{
    if (r->has[CAP_optional_embedding_rate])
        recipe_set(
            r, "rule.embedding_ratio", ratio,
            "the embeddings of a new transformer must outpace its hidden layers");
}

void recipe_scale_layers(recipe *r, double hidden, double embeddings, const char *cause)
{
    if (r->has[CAP_optional_embedding_rate]) recipe_scale_rate(r, hidden, cause);
    recipe_set_embedding_ratio(r, embeddings / hidden);
}
