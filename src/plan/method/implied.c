/* implied.c — the defaults that selected members imply for other options.
 *
 * The first source that implies a value decides.  A value that conflicts with another
 * option is dropped, and the next source decides.  A source may also imply
 *
 *     momentum.rate=0.01     a value for one optimizer alone
 *     fallback.rule=adamw    the data: a value that any other source overrides
 *
 * and the condition implied:OPTION holds if the source itself has decided that option. */

#include "plan/method/implied.h"

#include <stdio.h>
#include <string.h>

/* By priority: the more specific a choice, the better it knows. */
static const char *const sources[] = {"data",  "codec", "aggregate", "exchange",
                                      "model", "rule",  "mix",       "estimator",
                                      "game",  "task",  "trainer",   "early_stop"};

/* A member implies only options after its own; the others follow these. */
static const char *const first[] = {"trainer",   "adapter",     "task", "game",
                                    "aggregate", "consistency", "mix",  "attack",
                                    "estimator", "pipeline",    "data", "codec",
                                    "exchange",  "model",       "rule", "early_stop"};

enum {
    SOURCES = sizeof sources / sizeof *sources,
    FIRST = sizeof first / sizeof *first
};

size_t tally_implied_order(const tally_selection *s,
                           tally_choice *order[TALLY_CHOICES_MOST])
{
    bool listed[TALLY_CHOICES_MOST] = {false};
    size_t count = 0;

    for (size_t k = 0; k < FIRST; k++) {
        tally_choice *c = tally_selection_option(s, first[k]);

        if (c) listed[(order[count++] = c) - s->at] = true;
    }
    for (size_t k = 0; k < s->count; k++)
        if (!listed[k]) order[count++] = &s->at[k];
    return count;
}

/* The name under which a source implies option c, or NULL.  With model averaging the
 * ranks exchange changes of weights, so the optimizer that suits the exchange and the
 * compressor is the outer one.  A trainer that compresses its own messages has no exchange. */
static const char *name_for(const tally_selection *s, const char *source,
                            const tally_choice *c)
{
    bool of_exchange = strcmp(source, "codec") == 0 || strcmp(source, "exchange") == 0;

    if (strcmp(c->option->name, "exchange") == 0 && !c->read &&
        tally_selection_option(s, "codec")->read)
        return NULL;
    if (!of_exchange || !tally_selection_option(s, "mix")->changed)
        return c->option->name;
    if (strcmp(c->option->name, "outer") == 0) return "rule";
    return strcmp(c->option->name, "exchange") == 0 ? c->option->name : NULL;
}

static bool mentions(const tally_choice *c, const char *name)
{
    return c && c->declaration && *c->declaration && strstr(c->declaration, name);
}

static bool implies(const tally_selection *s, const tally_choice *source,
                    const char *name, char buffer[TALLY_IMPLIED_MOST])
{
    tally_clause clause;

    if (!name || !mentions(source, name) || !(source->read || source->changed))
        return false;
    for (const char *text = source->declaration;
         tally_selection_next(s, source, &text, TALLY_IMPLIES, &clause);) {
        tally_substring value = tally_clause_value(&clause, name);

        if (!value.at) continue;
        snprintf(buffer, TALLY_IMPLIED_MOST, "%.*s", (int)value.length, value.at);
        return true;
    }
    return false;
}

/* A value for the selected optimizer alone: "momentum.rate=0.01". */
static bool implies_for_optimizer(const tally_selection *s, const char *source,
                                  tally_choice *c, char buffer[TALLY_IMPLIED_MOST])
{
    const tally_choice *optimizer = tally_selection_option(s, "rule");
    char name[TALLY_IMPLIED_MOST];

    if (!optimizer->member || !optimizer->read) return false;
    c->implied_by = tally_selection_option(s, source);
    if (!mentions(c->implied_by, c->option->name)) return false;
    snprintf(name, sizeof name, "%s.%s", optimizer->member->name, c->option->name);
    return implies(s, c->implied_by, name, buffer);
}

/* What the data implies if no other member does: "fallback.rule=adamw". */
static bool implies_last(const tally_selection *s, const tally_dropped *dropped,
                         tally_choice *c, char buffer[TALLY_IMPLIED_MOST])
{
    char name[TALLY_IMPLIED_MOST];

    snprintf(name, sizeof name, "fallback.%s", c->option->name);
    c->implied_by = tally_selection_option(s, sources[0]);
    c->is_fallback = c->read && !(dropped->sources[c - s->at] & 1) &&
                     implies(s, c->implied_by, name, buffer);
    return c->is_fallback;
}

/* Most options occur in no declaration.  The outer optimizer may go by another name. */
static bool may_be_implied(const tally_selection *s, const char *name)
{
    for (const tally_choice *c = s->at; c < s->at + s->count; c++)
        if (mentions(c, name)) return true;
    return strcmp(name, "outer") == 0;
}

const char *tally_implied_value(const tally_selection *s, const tally_dropped *dropped,
                                tally_choice *c, char buffer[TALLY_IMPLIED_MOST])
{
    c->implied_by = NULL;
    if (!may_be_implied(s, c->option->name)) return c->option->initial;
    /* The result of an aggregate may have another scale than a gradient. */
    if (implies_for_optimizer(s, "aggregate", c, buffer)) return buffer;
    /* A loss may need smaller steps than the model and its adapter usually take. */
    if (implies_for_optimizer(s, "loss", c, buffer)) return buffer;
    /* An adapter knows its learning rate better than the model: "rate=0.0004 sgd.rate=0.1". */
    if (implies_for_optimizer(s, "adapter", c, buffer)) return buffer;
    c->implied_by = tally_selection_option(s, "adapter");
    if (implies(s, c->implied_by, c->option->name, buffer)) return buffer;
    for (size_t k = 0; k < SOURCES; k++) {
        c->implied_by = tally_selection_option(s, sources[k]);
        if (dropped->sources[c - s->at] >> k & 1 ||
            !implies(s, c->implied_by, name_for(s, sources[k], c), buffer))
            continue;
        implies_for_optimizer(s, sources[k], c, buffer); /* which is more specific */
        return buffer;
    }
    if (implies_for_optimizer(s, "model", c, buffer) ||
        implies_for_optimizer(s, "data", c, buffer) ||
        implies_last(s, dropped, c, buffer))
        return buffer;
    c->implied_by = NULL;
    return c->option->initial;
}

static bool drop(const tally_selection *s, const tally_choice *c,
                 tally_dropped *dropped)
{
    for (size_t k = 0; c && c->implied_by && k < SOURCES; k++) {
        uint16_t *bits = &dropped->sources[c - s->at];

        if (strcmp(c->implied_by->option->name, sources[k]) != 0 || *bits >> k & 1)
            continue;
        *bits |= (uint16_t)(1U << k);
        return true;
    }
    return false;
}

/* The option on the other side of a conflict: the one that is rejected, or the one with
 * a member that does not read or provide what is missing. */
static const tally_choice *other_of(const tally_selection *s,
                                    const tally_conflict *conflict)
{
    const tally_about *member;

    return conflict->other ? conflict->other
                           : tally_conflict_remedy(s, conflict, &member);
}

bool tally_implied_drop(const tally_selection *s, const tally_conflict *conflict,
                        tally_dropped *dropped)
{
    return drop(s, other_of(s, conflict), dropped) ||
           drop(s, conflict->subject, dropped);
}

static bool restore(const tally_selection *s, const tally_choice *c,
                    tally_dropped *dropped)
{
    if (!c || !c->option || !dropped->sources[c - s->at]) return false;
    dropped->sources[c - s->at] = 0;
    return true;
}

bool tally_implied_restore(const tally_selection *s, tally_dropped *dropped)
{
    tally_conflict conflict;

    return tally_conflict_find(s, &conflict) &&
           (restore(s, other_of(s, &conflict), dropped) ||
            restore(s, conflict.subject, dropped));
}
