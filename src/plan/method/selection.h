/* selection.h — the resolved options of a run as one list: which member each option
 * selects, who chose it, and what it declares (tally/option.h). */

#ifndef TALLY_PLAN_METHOD_SELECTION_H
#define TALLY_PLAN_METHOD_SELECTION_H

#include "base/declaration.h"

enum { TALLY_FLAG_MOST = 64, TALLY_CHOICE_TEXT_MOST = 256 };

/* One option; --augment and --probe have one for each of their members. */
typedef struct tally_choice {
    const tally_option *option;
    const tally_about *member; /* NULL: a plain option, "none" or "auto" */
    void *keys, *default_keys; /* the member's options; owned */
    char *value;               /* owned; NULL until it is resolved, or if it has none */
    char *declaration;         /* the option's, the member's, its traits'; owned */
    bool changed;              /* the value is not the option's default */
    bool read;                 /* the run uses this option */
    bool given;                /* the user set the option or one of its keys */
    char flag[TALLY_FLAG_MOST]; /* as the user spelled it, or "" */
    const char *strategy;       /* the strategy that set it, or NULL; borrowed */
    const struct tally_choice *implied_by; /* or NULL */
    bool is_fallback; /* it is implied only because nothing else is */
} tally_choice;

/* What conditions may ask besides options. */
typedef struct tally_facts {
    bool several_ranks;
    bool own_objective; /* the program has set run->objective */
    bool no_data;       /* the trainer's `roles` has set run->sourceless */
} tally_facts;

enum { TALLY_CHOICES_MOST = 256 };

typedef struct tally_selection {
    tally_choice *at; /* TALLY_CHOICES_MOST, owned; first all options, in their order */
    size_t count;
    tally_facts facts;
} tally_selection;

/* Lists all options, none of them resolved.  Returns TALLY_MEMORY. */
tally_status tally_selection_open(tally_selection *s, tally_facts facts);
void tally_selection_close(tally_selection *s);

/* The choice of the option with that name, or NULL. */
tally_choice *tally_selection_option(const tally_selection *s, const char *name);

/* Resolves a choice.  spec: one member with its options, or the value of a plain option;
 * a second call for the same choice adds a member.  Returns TALLY_OPTION or TALLY_MEMORY. */
tally_status tally_selection_set(tally_selection *s, tally_choice *c, const char *spec,
                                 bool changed);

/* The choice that makes `word` true, or NULL: an option that was changed, one whose key
 * was changed, or one that provides the capability.  self: who asks. */
const tally_choice *tally_selection_find(const tally_selection *s,
                                         const tally_choice *self,
                                         tally_substring word);

/* Whether such a word is true. */
bool tally_selection_has(const tally_selection *s, const char *word);

typedef enum tally_capability {

#define CAPABILITY(name, meaning) CAP_##name,
#define FACT                      CAPABILITY
#include "base/capabilities.def"
#undef FACT
#undef CAPABILITY
    CAPABILITY_COUNT
} tally_capability;

/* has <- whether each built-in capability is true. */
void tally_selection_capabilities(const tally_selection *s, bool has[CAPABILITY_COUNT]);

/* Takes the next clause with that verb whose conditions hold off *text, a declaration of
 * `self`; false when there is none. */
bool tally_selection_next(const tally_selection *s, const tally_choice *self,
                          const char **text, tally_verb verb, tally_clause *clause);

/* Whether a key of the member differs from its default. */
bool tally_choice_key_changed(const tally_choice *c, const char *key);

/* text <- "--batch-size": the standard flag of an option.  Returns text. */
const char *tally_option_flag(const char *name, char text[TALLY_FLAG_MOST]);

/* text <- the flag as the user spelled it, else the standard one.  Returns text. */
const char *tally_choice_flag(const tally_choice *c, char text[TALLY_FLAG_MOST]);

/* text <- "--optimizer signum (implied by --exchange vote)": flag, member, changed keys,
 * and who chose it unless the user did.  Returns text. */
const char *tally_choice_describe(const tally_choice *c,
                                  char text[TALLY_CHOICE_TEXT_MOST]);

#endif
