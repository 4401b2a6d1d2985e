/* precedence.c — which of the settings of an option counts.
 *
 *     its own setting     of the highest origin, and there the last
 *     the strategy        where it stands higher than that, or there is none; a spec of
 *                         the member that the strategy names adds to its pairs
 *
 * implied.c decides the options that nobody sets. */

#include "run/config/precedence.h"

#include <stdio.h>
#include <string.h>

const char *tally_settings_keep(settings *s, const char *text)
{
    return tally_arena_adopt(&s->texts, strdup(text));
}

const tally_option *tally_settings_option(const char *name)
{
    for (const tally_option *o = tally_config_about.options; o->name; o++)
        if (strcmp(o->name, name) == 0) return o;
    return NULL;
}

const tally_family *tally_settings_family(const char *name)
{
    if (!tally_settings_option(name)) return NULL;
    if (strcmp(name, "outer") == 0) return &tally_rule_family;
    if (strcmp(name, "pipeline_compression") == 0) return &tally_codec_family;
    if (strcmp(name, "batch_schedule") == 0) return &tally_schedule_family;
    for (const tally_family *const *f = tally_families; *f; f++)
        if (strcmp((*f)->option ? (*f)->option : (*f)->name, name) == 0) return *f;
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

/* What the strategy says of a family, or of the rate; NULL when it says nothing. */
static const char *row_says(const settings *s, const char *name)
{
    const setting *chosen = tally_settings_winner(s, "strategy");
    const tally_strategy_ops *row =
        chosen ? (const void *)tally_spec_member(&tally_strategy_family, chosen->value)
               : NULL;

    if (!row) return NULL;
    if (strcmp(name, "trainer") == 0) return row->trainer;
    if (strcmp(name, "exchange") == 0) return row->exchange;
    if (strcmp(name, "rule") == 0) return row->rule;
    if (strcmp(name, "rate") == 0) return row->rate;
    return NULL;
}

/* The strategy, when its row beats what was set for the name itself; else NULL. */
static const setting *row_wins(const settings *s, const char *row, const setting *own)
{
    const setting *strategy = tally_settings_winner(s, "strategy");
    bool wins = row && strategy && (!own || own->origin < strategy->origin);

    return wins ? strategy : NULL;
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
    const setting *strategy =
        row_wins(s, row_says(s, name), tally_settings_winner(s, name));

    return strategy ? strategy->value : NULL;
}

tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 const char *otherwise, char spec[TALLY_SPEC_MOST],
                                 tally_origin *from)
{
    const setting *own = tally_settings_winner(s, o->name);
    const char *row = row_says(s, o->name);
    const setting *strategy = row_wins(s, row, own);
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

const setting *tally_settings_given(const settings *s, const char *name)
{
    for (size_t i = s->count; i-- > 0;)
        if (strcmp(s->at[i].name, name) == 0 || tally_setting_key(&s->at[i], name))
            return &s->at[i];
    return NULL;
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
    const char *row = row_says(s, o->name);

    if (row_wins(s, row, own)) return row;
    return own && !is_overruled(s, o, own) ? own->value : NULL;
}
