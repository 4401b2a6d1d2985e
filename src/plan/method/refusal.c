/* refusal.c — the error message for a conflict among the options of a run.
 *
 *     A cannot be used with B: REASON; use --flag value, or remove --a or --b
 *
 * Each alternative resolves all conflicts of the run, not only the one that is named. */

#include "base/aliases.h"
#include "base/text.h"
#include "plan/method/validation.h"
#include "train/trainer.h"

#include <string.h>

enum { ALTERNATIVES_MAX = 3, ADVICE_MAX = 2 * TALLY_CHOICE_TEXT_MOST };

typedef struct alternatives {
    const settings *request;
    tally_facts facts;
    tally_remedy at[ALTERNATIVES_MAX];
    size_t count;
} alternatives;

/* Returns the option whose member is the cause of the conflict, and appends to `remedy`
 * what would resolve it: " --trainer lockstep --exchange gather".  It follows up to
 * `depth` options that are not read themselves. */
static const tally_choice *find_cause(const tally_selection *s,
                                      const tally_conflict *conflict, int depth,
                                      char remedy[TALLY_CHOICE_TEXT_MOST])
{
    const tally_about *member;
    const tally_choice *c = depth ? tally_conflict_remedy(s, conflict, &member) : NULL;
    char flag[TALLY_FLAG_MOST];

    if (!c) return tally_selection_option(s, "trainer");
    const tally_conflict next = tally_conflict_unread(c);
    const tally_choice *cause = c->read ? c : find_cause(s, &next, depth - 1, remedy);
    size_t used = strlen(remedy);

    if (tally_config_field_is_of(c->option->name, "data model")) return cause;
    tally_text_append(remedy, TALLY_CHOICE_TEXT_MOST, &used, " %s %s",
                      tally_choice_flag(c, flag), member->name);
    return cause;
}

/* ---- the alternatives ---- */

static bool is_same(const tally_remedy *a, const tally_remedy *b)
{
    size_t common = 0;

    for (size_t i = 0; i < a->removed_count; i++)
        for (size_t k = 0; k < b->removed_count; k++)
            common += a->removed[i] == b->removed[k];
    return common == a->removed_count && common == b->removed_count &&
           strcmp(a->added, b->added) == 0;
}

/* Keeps those that need the fewest further steps.  A checkpoint fits only its own methods. */
static void consider(alternatives *all, tally_remedy r)
{
    if (!tally_remedy_complete(&r, all->request, all->facts) ||
        (tally_settings_stored(all->request, "trainer") &&
         tally_remedy_changes_method(&r)))
        return;
    if (all->count && r.further > all->at[0].further) return;
    if (all->count && r.further < all->at[0].further) all->count = 0;
    for (size_t i = 0; i < all->count; i++)
        if (is_same(&all->at[i], &r)) return;
    all->at[all->count++] = r;
}

static void consider_removal(alternatives *all, const tally_conflict *conflict,
                             const tally_choice *c)
{
    tally_remedy r = {0};

    if (tally_remedy_remove(&r, all->request, conflict, c)) consider(all, r);
}

/* ---- their words ---- */

/* Appends the flag of a setting as the user has typed it, where that is known. */
static void append_flag(const setting *x, char *text, size_t *used)
{
    const char *key = strchr(x->name, '.');
    char label[TALLY_LABEL_MOST];
    const char *flag = x->flag[0] ? x->flag : tally_flag_label(x->name, label);
    const size_t start = *used;

    if (!x->flag[0]) key = NULL;
    for (const tally_alias *a = NULL;
         !x->flag[0] && flag == label &&
         (a = tally_alias_next(TALLY_ALIAS_FLAG, NULL, a));)
        if (a->name && strchr(a->name, '.') && strcmp(a->name, x->name) == 0)
            flag = a->alias;
    tally_text_append(text, ADVICE_MAX, used, " --%s%s", flag, key ? key : "");
    for (char *p = strchr(text + start, '_'); p; p = strchr(p, '_'))
        *p = '-';
}

static bool needs_more_ranks(const alternatives *all, const tally_remedy *r)
{
    settings changed = {0};
    const bool needs =
        !all->facts.several_ranks && r->added[0] &&
        !tally_remedy_apply(r, all->request, &changed) &&
        tally_trainer_spec_has(changed.resolved->trainer, TALLY_HAS_CONSISTENCY) &&
        !tally_trainer_spec_has(all->request->resolved->trainer, TALLY_HAS_CONSISTENCY);

    tally_settings_close(&changed);
    return needs;
}

static bool is_one_removal(const tally_remedy *r)
{
    return !r->added[0] && r->removed_count == 1;
}

static void append_alternatives(const alternatives *all, char *text, size_t *used)
{
    for (const tally_remedy *r = all->at; r < all->at + all->count; r++) {
        const bool continues =
            r > all->at && is_one_removal(r - 1) && is_one_removal(r);

        tally_text_append(text, ADVICE_MAX, used, "%s",
                          r == all->at ? ";"
                          : continues  ? " or"
                                       : ", or");
        if (r->added[0])
            tally_text_append(text, ADVICE_MAX, used, " use%s%s", r->added,
                              needs_more_ranks(all, r) ? " on several ranks" : "");
        for (size_t i = 0; i < r->removed_count; i++) {
            if (i > 0 || r->added[0]) tally_text_append(text, ADVICE_MAX, used, " and");
            if (i == 0 && !continues)
                tally_text_append(text, ADVICE_MAX, used, " remove");
            append_flag(r->removed[i], text, used);
        }
    }
}

/* text <- the reason and what to do.  Declared advice other than flags stays as it is. */
static void advise(alternatives *all, const tally_conflict *conflict, tally_remedy use,
                   const tally_choice *cause, char text[ADVICE_MAX])
{
    const tally_substring reason = conflict->reason;
    size_t used = 0;

    text[0] = '\0';
    if (reason.length)
        tally_text_append(text, ADVICE_MAX, &used, ": %.*s", (int)reason.length,
                          reason.at);
    char *declared = strchr(text, ';');

    if (declared && declared != strstr(text, "; use --")) return;
    if (declared) {
        *declared = '\0';
        used = strlen(text);
        use = (tally_remedy){0};
    }
    if (use.added[0] || tally_remedy_add_declared(&use, conflict)) consider(all, use);
    consider_removal(all, conflict, conflict->other);
    consider_removal(all, conflict, conflict->subject);
    if (!all->count) consider_removal(all, conflict, cause);
    append_alternatives(all, text, &used);
}

static tally_status refuse(const settings *request, const tally_selection *s,
                           const tally_conflict *conflict)
{
    char first[TALLY_CHOICE_TEXT_MOST];
    char second[TALLY_CHOICE_TEXT_MOST];
    char advice[ADVICE_MAX];
    alternatives all = {.request = request, .facts = s->facts};
    tally_remedy use = {0};
    const tally_choice *a = conflict->subject;
    const tally_choice *b = conflict->other;

    if (!b) b = find_cause(s, conflict, 3, use.added);
    advise(&all, conflict, use, b, advice);
    if (a == b)
        return TALLY_FAIL(OPTION, "%s is not supported%s",
                          tally_choice_describe(a, first), advice);
    return TALLY_FAIL(OPTION, "%s cannot be used with %s%s",
                      tally_choice_describe(a, first), tally_choice_describe(b, second),
                      advice);
}

tally_status tally_settings_check(const settings *request, int ranks, bool no_data)
{
    tally_selection s = request->selection;
    tally_conflict conflict;

    s.facts.several_ranks = ranks > 1;
    s.facts.no_data = no_data;
    return tally_conflict_find(&s, &conflict) ? refuse(request, &s, &conflict)
                                              : TALLY_OK;
}
