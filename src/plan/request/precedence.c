/* precedence.c — which of the settings of an option counts.
 *
 *     its own setting     of the highest origin, and there the last
 *     the strategy        where it stands higher than that, or there is none; a spec of
 *                         the member that the strategy names adds to its pairs
 *
 * implied.c decides the options that nobody sets. */

#include "base/option.h"
#include "base/spec/pairs.h"
#include "plan/request/settings.h"

#include <stdio.h>
#include <string.h>

const char *tally_settings_keep(settings *s, const char *text)
{
    return text ? tally_arena_adopt(&s->texts, strdup(text)) : NULL;
}

tally_status tally_settings_add(settings *s, setting x)
{
    TALLY_TRY(tally_arena_check(&s->texts, "an option"));
    TALLY_TRY(tally_array_reserve(&s->at, &s->room, s->count + 1, sizeof x));
    s->at[s->count++] = x;
    return TALLY_OK;
}

tally_status tally_settings_replace(settings *s, const setting *x, const char *name,
                                    const char *value)
{
    name = tally_settings_keep(s, name);
    value = tally_settings_keep(s, value);
    TALLY_TRY(tally_arena_check(&s->texts, "option %s", x->name));
    s->at[x - s->at].name = name;
    s->at[x - s->at].value = value;
    return TALLY_OK;
}

/* Planning a run compares names a million times, and most differ at once. */
static bool is_equal(const char *a, const char *b)
{
    return *a == *b && strcmp(a, b) == 0;
}

bool tally_config_field_is_of(const char *field, const char *options)
{
    const tally_clause list = {
        .words = {options, strlen(options)}
    };

    return tally_clause_has(&list, (tally_substring){field, strcspn(field, ".")});
}

const tally_option *tally_settings_option(const char *name)
{
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (is_equal(o->name, name)) return o;
    return NULL;
}

tally_status tally_settings_record(settings *s, const char *name, const char *value)
{
    s->is_recorded[tally_settings_option(name) - tally_config_about.options] = true;
    return tally_options_set("tally train", &tally_config_about, s->resolved, name,
                             value);
}

const tally_family *tally_settings_family(const char *name)
{
    if (is_equal(name, "outer")) return &tally_rule_family;
    if (is_equal(name, "pipeline_compression")) return &tally_codec_family;
    if (is_equal(name, "batch_schedule")) return &tally_schedule_family;
    for (const tally_family *const *f = tally_families; *f; f++)
        if (is_equal((*f)->option ? (*f)->option : (*f)->name, name))
            return tally_settings_option(name) ? *f : NULL;
    return NULL;
}

const setting *tally_settings_winner(const settings *s, const char *name)
{
    const setting *best = NULL;

    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->at[i].name, name) == 0 &&
            (!best || s->at[i].origin >= best->origin))
            best = &s->at[i];
    return best;
}

const char *tally_settings_stored(const settings *s, const char *name)
{
    for (size_t i = 0; i < s->count; i++)
        if (s->at[i].origin == TALLY_FROM_MANIFEST && strcmp(s->at[i].name, name) == 0)
            return s->at[i].value;
    return NULL;
}

const derived_value *tally_derived_find(const settings *s, const char *name)
{
    for (size_t i = s->derived_count; i-- > 0;)
        if (strcmp(s->derived[i].name, name) == 0) return &s->derived[i];
    return NULL;
}

static bool is_initial(const char *name, const char *value)
{
    const tally_option *o = tally_settings_option(name);

    return o && strcmp(value, o->initial) == 0;
}

static bool is_changed(const settings *s, const char *name)
{
    const setting *x = tally_settings_winner(s, name);

    return x && !is_initial(name, x->value);
}

/* A strategy with the default exchange accepts the options that imply another one. */
static bool yields(const settings *s, const char *name, const char *preset)
{
    return strcmp(name, "exchange") == 0 && is_initial(name, preset) &&
           (is_changed(s, "codec") || is_changed(s, "aggregate"));
}

/* What the strategy says of a family, or of the rate; NULL when it says nothing. */
static const char *row_says(const settings *s, const char *name)
{
    const setting *chosen = tally_settings_winner(s, "strategy");
    const tally_about *row =
        chosen ? tally_spec_member(&tally_strategy_family, chosen->value) : NULL;
    const char *preset =
        row && !tally_derived_find(s, name) ? tally_strategy_value(row, name) : NULL;

    return preset && !yields(s, name, preset) ? preset : NULL;
}

/* The strategy, when its row beats what was set for the name itself; else NULL. */
static const setting *row_wins(const settings *s, const char *name)
{
    const setting *strategy = tally_settings_winner(s, "strategy"),
                  *own = tally_settings_winner(s, name);

    return strategy && (!own || own->origin < strategy->origin) && row_says(s, name)
               ? strategy
               : NULL;
}

/* spec <- own, which wins, after the pairs of row when both name one member.  Returns
 * its length. */
static int join(const char *row, const char *own, char spec[TALLY_SPEC_MOST])
{
    size_t name = strcspn(row, ":");
    bool adds = row[name] && strcspn(own, ":") == name && !strncmp(row, own, name);

    if (!adds) return snprintf(spec, TALLY_SPEC_MOST, "%s", own);
    if (!own[name]) return snprintf(spec, TALLY_SPEC_MOST, "%s", row);
    return snprintf(spec, TALLY_SPEC_MOST, "%s,%s", row, own + name + 1);
}

const char *tally_settings_strategy(const settings *s, const char *name)
{
    const setting *strategy = row_wins(s, name);

    return strategy ? strategy->value : NULL;
}

tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 const char *otherwise, char spec[TALLY_SPEC_MOST],
                                 tally_origin *from)
{
    const setting *own = tally_settings_winner(s, o->name);
    const char *row = row_says(s, o->name);
    const setting *strategy = row_wins(s, o->name);
    int length = own && !strategy ? join(row ? row : "", own->value, spec)
                                  : snprintf(spec, TALLY_SPEC_MOST, "%s",
                                             strategy ? row : otherwise);

    *from = strategy ? strategy->origin : own ? own->origin : TALLY_FROM_MANIFEST;
    if (length >= TALLY_SPEC_MOST)
        return TALLY_FAIL(OPTION, "%s has %d characters, expected at most %d", o->name,
                          length, TALLY_SPEC_MOST - 1);

    return TALLY_OK;
}

const char *tally_setting_key(const setting *x, const char *option)
{
    size_t n = strlen(option);

    return strncmp(x->name, option, n) == 0 && x->name[n] == '.' ? x->name + n + 1
                                                                 : NULL;
}

bool tally_setting_hides(const char *name, const char *other)
{
    const setting hidden = {.name = other};

    for (const char *const *option = tally_strategy_options; *option; option++)
        if (strcmp(name, "strategy") == 0 &&
            (strcmp(other, *option) == 0 || tally_setting_key(&hidden, *option)))
            return true;
    if (strcmp(name, "epochs") == 0) return strcmp(other, "steps") == 0;
    if (strcmp(name, "pipeline") == 0) return strcmp(other, "accumulate") == 0;
    if (strcmp(name, "global_batch") == 0)
        return strcmp(other, "batch") == 0 || strcmp(other, "accumulate") == 0;
    return tally_setting_key(&hidden, name) != NULL;
}

const setting *tally_settings_given(const settings *s, const char *name)
{
    for (size_t i = s->count; i-- > 0;)
        if (strcmp(s->at[i].name, name) == 0 || tally_setting_key(&s->at[i], name))
            return &s->at[i];
    return NULL;
}

tally_substring tally_settings_key(const settings *s, const tally_choice *c,
                                   const char *key)
{
    const char *name = c->option->name;
    const setting *spec = tally_settings_winner(s, c->strategy ? "strategy" : name);
    const tally_option *option = c->member ? tally_options_find(c->member, key) : NULL;
    tally_origin origin = spec ? spec->origin : TALLY_FROM_MANIFEST;
    tally_substring value = {0};

    if (!option) return value;
    if (spec) value = tally_spec_value(c->member, spec->value, option->name);
    for (size_t i = 0; i < s->count; i++) {
        const setting *x = &s->at[i];
        const char *own = tally_setting_key(x, name);

        if (!own || x->origin < origin || tally_options_find(c->member, own) != option)
            continue;
        value = (tally_substring){x->value, strlen(x->value)};
        origin = x->origin;
    }
    return value;
}

/* Whoever says how many epochs does not want the steps that a lower origin counted. */
static bool is_overruled(const settings *s, const tally_option *o, const setting *own)
{
    const setting *epochs = tally_settings_winner(s, "epochs");

    return own && epochs && strcmp(o->name, "steps") == 0 &&
           epochs->origin > own->origin;
}

/* A row's rate counts as if it were set where the strategy was, before all else. */
const char *tally_settings_value(const settings *s, const tally_option *o)
{
    const setting *own = tally_settings_winner(s, o->name);

    if (row_wins(s, o->name)) return row_says(s, o->name);
    return own && !is_overruled(s, o, own) ? own->value : NULL;
}
