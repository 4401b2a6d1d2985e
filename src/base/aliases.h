/* aliases.h — the standard names of options, families and members.
 *
 * Tables, run folders and JSON hold the name that a thing was first given, such
 * as "rule".  Users type either that or an alias, such as "optimizer"; help and messages
 * show the preferred one.  A real name always wins over an alias, so a program may
 * register a member whose name is one.  In names, '-' equals '_'. */

#ifndef TALLY_BASE_ALIASES_H
#define TALLY_BASE_ALIASES_H

#include "tally/option.h"

#include "base/family.h"

typedef enum tally_alias_kind {
    TALLY_ALIAS_FLAG,   /* an option of a run; no owner */
    TALLY_ALIAS_FAMILY, /* no owner */
    TALLY_ALIAS_MEMBER, /* owner: the family's name */
    TALLY_ALIAS_KEY     /* an option of a member; owner: its name, or NULL for any */
} tally_alias_kind;

typedef struct tally_alias {
    tally_alias_kind kind;
    bool preferred; /* shown in place of the name */
    const char *owner, *alias;
    const char *name;   /* what it stands for; NULL: nothing, and there is advice */
    const char *advice; /* the end of an error message */
    const char
        *accepted; /* NULL, or a value of a deleted key that gets only a warning */
} tally_alias;

/* The advice for a deleted option. */
extern const char tally_alias_deleted[];

/* The entry of this kind and owner that follows `after` (NULL: the first), or NULL. */
const tally_alias *tally_alias_next(tally_alias_kind kind, const char *owner,
                                    const tally_alias *after);

/* Whether the first `length` bytes of typed are this name. */
bool tally_alias_matches(const char *name, const char *typed, size_t length);

/* What typed stands for; typed itself when it is no alias. */
const char *tally_alias_resolve(tally_alias_kind kind, const char *owner,
                                const char *typed);

/* "true" or "false" for these words, and for yes, no, on and off, in any letter case; otherwise "". */
const char *tally_alias_truth(const char *typed);

/* What to tell a user who typed this unknown name, or NULL. */
const char *tally_alias_advice(tally_alias_kind kind, const char *owner,
                               const char *typed);

/* Applies tally_text_nearer to each alias. */
void tally_alias_nearer(tally_alias_kind kind, const char *owner, const char *typed,
                        const char **nearest);

/* The member with this name or alias, or NULL.  Unlike tally_family_find it records no
 * error. */
const tally_about *tally_family_lookup(const tally_family *family, const char *name);

/* The names that users are shown. */
const char *tally_family_label(const tally_family *family);
const char *tally_member_label(const tally_family *family, const char *member);

/* label <- an option of a run as a flag without its dashes: "batch-size" for "batch",
 * "optimizer.beta2" for "rule.beta2".  Returns label. */
enum { TALLY_LABEL_MOST = 64 };

const char *tally_flag_label(const char *option, char label[TALLY_LABEL_MOST]);

#endif
