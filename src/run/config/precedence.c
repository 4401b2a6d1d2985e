/* precedence.c — of all that was said about an option, what counts.
 *
 *     its own setting     of the highest origin, and there the last
 *     the strategy        where it stands higher than that, or there is none; a spec of
 *                         the member that the strategy names adds to its pairs
 *     other members       what they bring (tally_about), where nobody says; the estimator,
 *                         a game and the trainer last, for rules and exchanges know better
 *     the model           a rate for the rule that is chosen: "momentum.rate=0.01"
 *     the trainer         a key of the model that is chosen: "gamlp.init=uniform"
 *     the default */

#include "run/config/precedence.h"

#include "train/server/server.h"
#include "train/trainer.h"

#include <stdio.h>
#include <string.h>

const tally_family *tally_settings_family(const char *name)
{
    const tally_option *o = tally_config_about.options;

    while (o->name && strcmp(o->name, name) != 0)
        o++;
    if (!o->name) return NULL;
    if (strcmp(name, "outer") == 0) return &tally_rule_family;
    if (strcmp(name, "batch_schedule") == 0) return &tally_schedule_family;
    for (const tally_family *const *f = tally_families; *f; f++)
        if (strcmp((*f)->option ? (*f)->option : (*f)->name, name) == 0) return *f;
    return NULL;
}

const char *tally_settings_flag(const char *name)
{
    const tally_family *family = tally_settings_family(name);

    return family && family->option && strcmp(family->option, name) == 0 ? family->name
                                                                         : name;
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
    const tally_strategy_ops *row;
    const tally_about *about;

    if (!chosen) return NULL;
    if (tally_family_find(&tally_strategy_family, chosen->value, &about)) return NULL;
    row = (const tally_strategy_ops *)about;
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

static const char *usual(const settings *s, const tally_option *o,
                         char room[TALLY_BROUGHT_MOST]);

tally_status tally_settings_spec(const settings *s, const tally_option *o,
                                 char spec[TALLY_SPEC_MOST], tally_origin *from)
{
    const setting *own = tally_settings_winner(s, o->name), *strategy;
    const char *row = row_says(s, o->name);
    char room[TALLY_BROUGHT_MOST];
    int length;

    *from = TALLY_FROM_MANIFEST;
    strategy = row_wins(s, row, own);
    if (strategy) {
        *from = strategy->origin;
        length = join("", row, spec);
    } else if (own) {
        *from = own->origin;
        length = join(row ? row : "", own->value, spec);
    } else {
        length = join("", usual(s, o, room), spec);
    }
    if (length >= TALLY_SPEC_MOST)
        return TALLY_FAIL(OPTION, "%s has %d characters, expected at most %d", o->name,
                          length, TALLY_SPEC_MOST - 1);
    return TALLY_OK;
}

/* The member that is chosen of a family; NULL: there is none of that name. */
static const tally_about *member_of(const settings *s, const char *family)
{
    const tally_option *o = tally_config_about.options;
    const tally_about *about;
    char spec[TALLY_SPEC_MOST];
    tally_origin from;

    while (strcmp(o->name, family) != 0)
        o++;
    if (tally_settings_spec(s, o, spec, &from)) return NULL;
    spec[strcspn(spec, ":")] = '\0';
    return tally_family_find(tally_settings_family(family), spec, &about) ? NULL
                                                                          : about;
}

/* What that member brings for an option, in room, or NULL. */
static const char *brought(const settings *s, const char *family, const char *name,
                           char room[TALLY_BROUGHT_MOST])
{
    const tally_about *about = member_of(s, family);
    size_t length = strlen(name);

    if (!about) return NULL;
    for (const char *at = about->brings; at && *at; at += strspn(at, " ")) {
        size_t word = strcspn(at, " ");

        if (word > length && strncmp(at, name, length) == 0 && at[length] == '=') {
            snprintf(room, TALLY_BROUGHT_MOST, "%.*s", (int)(word - length - 1),
                     at + length + 1);
            return room;
        }
        at += word;
    }
    return NULL;
}

const char *tally_settings_model_key(const settings *s, const char *model,
                                     const char *key, char room[TALLY_BROUGHT_MOST])
{
    char name[TALLY_BROUGHT_MOST];

    snprintf(name, sizeof name, "%s.%s", model, key);
    return brought(s, "trainer", name, room);
}

/* The rate that the model brings for the rule that is chosen, in room, or NULL. */
static const char *rate_of_model(const settings *s, char room[TALLY_BROUGHT_MOST])
{
    const tally_about *rule = member_of(s, "rule");
    const tally_about *trainer = member_of(s, "trainer");
    char name[TALLY_BROUGHT_MOST];

    if (!rule || !trainer ||
        !tally_trainer_spec_has(trainer->name, TALLY_STEPS_BY_RULE))
        return NULL;
    snprintf(name, sizeof name, "%s.rate", rule->name);
    return brought(s, "model", name, room);
}

/* Whether ranks tell each other of their weights alone: the rule that steps by what they
 * agree on is then the outer one. */
static bool mixes(const settings *s)
{
    const setting *mix = tally_settings_winner(s, "mix");

    return mix && strcmp(mix->value, "none") != 0;
}

/* Whether an attack changes what some ranks send: an estimator cannot then do without
 * an exchange. */
static bool lies(const settings *s)
{
    const setting *attack = tally_settings_winner(s, "attack");

    if (!attack || strcmp(attack->value, "none") == 0) return false;
    const tally_attack_ops *ops = (const void *)member_of(s, "attack");
    return ops && (ops->lie || ops->tamper);
}

static bool exchanges(const settings *s)
{
    const setting *trainer = tally_settings_winner(s, "trainer");

    return !row_says(s, "trainer") &&
           (!trainer || strncmp(trainer->value, "lockstep", 8) == 0);
}

bool tally_settings_play(const settings *s)
{
    const setting *trainer = tally_settings_winner(s, "trainer");

    return trainer && strncmp(trainer->value, "game", 4) == 0;
}

/* The consistency that counts, which its options may decide (ssp:bound=0 is bsp); NULL
 * when they are wrong. */
static const tally_consistency_ops *consistency_of(const settings *s)
{
    const tally_consistency_ops *c = (const void *)member_of(s, "consistency");
    const setting *spec = tally_settings_winner(s, "consistency");
    const tally_about *about;
    void *options;

    if (!c || !c->becomes || !spec) return c;
    if (tally_family_open(&tally_consistency_family, spec->value, &about, &options))
        return NULL;
    for (const tally_option *o = about->options; c && o->name; o++) {
        char name[TALLY_BROUGHT_MOST];

        snprintf(name, sizeof name, "consistency.%s", o->name);
        const setting *key = tally_settings_winner(s, name);
        if (key && tally_options_set(name, about, options, o->name, key->value))
            c = NULL;
    }
    if (c) c = c->becomes(options);
    tally_options_close(about, options);
    return c;
}

/* Stale gradients act like momentum, and with the default momentum and learning rate on top
 * a run diverges.  Whoever sets the rate or a key of the rule has chosen for momentum, and a
 * model that brings a lower rate for it has, too. */
static bool prefers_sgd(const settings *s)
{
    const tally_about *trainer = member_of(s, "trainer");
    const tally_consistency_ops *c = consistency_of(s);
    char room[TALLY_BROUGHT_MOST];

    if (!trainer || !tally_trainer_spec_has(trainer->name, TALLY_LOSES_RANKS) || !c ||
        c->need || c == &tally_consistency_easgd)
        return false;
    for (size_t i = 0; i < s->count; i++)
        if (strcmp(s->at[i].name, "rate") == 0 ||
            strncmp(s->at[i].name, "rule.", 5) == 0)
            return false;
    return !brought(s, "model", "momentum.rate", room);
}

/* The value of an option that nobody sets.  Members bring what stands after them: */
static const char *usual(const settings *s, const tally_option *o,
                         char room[TALLY_BROUGHT_MOST])
{
    static const char *const chain[] = {"data", "codec", "exchange", "model",
                                        "rule", "rate",  NULL};

    enum { CODEC = 1, MODEL = 3 };

    bool apart = mixes(s), outer = apart && strcmp(o->name, "outer") == 0;
    const char *value = NULL, *name = outer ? "rule" : o->name;
    size_t at = 0;

    if (tally_settings_play(s) && strcmp(name, "model") == 0)
        return o->initial; /* players have their own */
    while (chain[at] && strcmp(chain[at], name) != 0)
        at++;
    for (size_t i = 0; chain[at] && i < at && !value; i++) {
        bool of_ranks = i >= CODEC && i < MODEL; /* how they agree */

        if (outer ? of_ranks : !of_ranks || !apart)
            value = brought(s, chain[i], name, room);
    }
    if (!value && apart && !outer) value = brought(s, "mix", name, room);
    if (chain[at] && !value &&
        (strcmp(name, "exchange") != 0 || (!apart && exchanges(s) && !lies(s))))
        value = outer ? NULL : brought(s, "estimator", name, room);
    if (chain[at] && !value && tally_settings_play(s))
        value = brought(s, "game", name, room);
    if ((chain[at] || strcmp(name, "validate") == 0) && !value && !outer)
        value = brought(s, "trainer", name, room);
    if (!value && !outer && strcmp(name, "rule") == 0 && prefers_sgd(s)) value = "sgd";
    if (!value && strcmp(name, "rate") == 0) value = rate_of_model(s, room);
    return value ? value : o->initial;
}

/* Whoever says how many epochs does not want the steps that a lower origin counted. */
static bool is_overruled(const settings *s, const tally_option *o, const setting *own)
{
    const setting *epochs = tally_settings_winner(s, "epochs");

    return own && epochs && strcmp(o->name, "steps") == 0 &&
           epochs->origin > own->origin;
}

/* A row's rate counts as if it were set where the strategy was, before all else. */
const char *tally_settings_value(const settings *s, const tally_option *o,
                                 char room[TALLY_BROUGHT_MOST])
{
    const setting *own = tally_settings_winner(s, o->name);
    const char *row = row_says(s, o->name);

    if (row_wins(s, row, own)) return row;
    return own && !is_overruled(s, o, own) ? own->value : usual(s, o, room);
}
