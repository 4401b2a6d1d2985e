/* option.h — options as data, and the families of selectable things.
 *
 * Every selectable thing (a rule, an exchange, a data source, ...) is one constant
 * table whose first field is a tally_about: name, one line, paper, option table, state
 * table. From it the core parses, checks, prints and frees the options, allocates,
 * checkpoints and frees the state, and makes help and reference pages.
 *
 * One grammar: `member:key=value,key=value`; lists inside a value use x (512x512). */

#ifndef TALLY_OPTION_H
#define TALLY_OPTION_H

#include "tally/status.h"

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum tally_option_kind {
    TALLY_REAL,   /* double; NAN when the default is NULL: the member decides */
    TALLY_COUNT,  /* uint64_t */
    TALLY_FLAG,   /* bool: true or false */
    TALLY_CHOICE, /* int: index into the words of range, "ring|halving|native" */
    TALLY_TEXT,   /* char *, never empty: owned by the options; NULL when the default is
                     NULL */
    TALLY_SIZES   /* tally_sizes: 512x512; "none" or "" is the empty list */
} tally_option_kind;

enum { TALLY_SIZES_MOST = 32 };

typedef struct tally_sizes {
    size_t count;
    uint64_t at[TALLY_SIZES_MOST];
} tally_sizes;

typedef struct tally_option {
    const char *name;
    tally_option_kind kind;
    size_t offset;       /* of the field in the options struct */
    const char *initial; /* the default, as a user would type it */
    const char *range;   /* REAL, COUNT, SIZES: an interval, "[0, 1)", "(0, inf)";
                            CHOICE: the words, "plus|minus|coin"; else NULL */
    const char *help;    /* one line, no full stop */
} tally_option;

/* TALLY_OPTION(REAL, adam, beta1, "0.9", "[0, 1)", "share of the old mean kept") */
#define TALLY_OPTION(kind_, type, field, initial_, range_, help_)                      \
    {                                                                                  \
        .name = #field, .kind = TALLY_##kind_, .offset = offsetof(type, field),        \
        .initial = initial_, .range = range_, .help = help_                            \
    }
#define TALLY_END                                                                      \
    {                                                                                  \
        .name = NULL                                                                   \
    }

/* Who holds a piece of state, which decides where a checkpoint puts it. */
typedef enum tally_sharing {
    TALLY_SHARED,  /* the same bytes on every rank: stored once */
    TALLY_PRIVATE, /* each rank its own, such as the momentum of a voter: one file a
                      rank */
    TALLY_SHARDED  /* each rank a different slice of one vector */
} tally_sharing;

/* How long a slot is, and of what type its values are. */
typedef enum tally_extent {
    TALLY_EACH_WEIGHT, /* tally_real, one per weight */
    TALLY_EACH_TENSOR, /* tally_real, one per tensor of the layout */
    TALLY_EACH_BIT,    /* uint64_t words, one bit per weight */
    TALLY_OWN_LENGTH,  /* tally_real, as many as the member says when it opens */
    TALLY_ONCE         /* one double */
} tally_extent;

typedef struct tally_slot {
    const char *name; /* as in the paper: "m", "v" */
    tally_sharing sharing;
    tally_extent extent;
} tally_slot;

/* A member declares in `brings` how it combines with the other options of a run, one
 * clause a line:
 *
 *     [if CONDITION...] VERB WORD... [: REASON]
 *
 *     implies OPTION=VALUE   a default, dropped if it conflicts; the verb may be left out
 *     provides CAPABILITY    any name that other members may need or reject
 *     needs WORD             the run is refused unless the word is true
 *     rejects WORD           the run is refused if it is
 *     reads OPTION           a changed option that no member reads is an error or a warning
 *     ignores OPTION[.KEY]   a warning if it was changed
 *     uses KEY               a warning if it was changed and the condition does not hold
 *
 * A word is a capability that a selected member provides; an option (as in tally_config),
 * OPTION.KEY, OPTION.* or the member's own .KEY, if it differs from its default;
 * given:OPTION; implied:OPTION, if its value is one that this member implies;
 * several_ranks; or own_objective.  A condition is KEY=A|B about the member's own
 * options, or, except for provides, reads and uses, a word; ! negates it.
 * The reason goes into the error message; after a semicolon it says what to do.
 *
 * An implied option may have a prefix: momentum.rate=0.01 holds for that optimizer
 * alone, and a data source's fallback.rule=adamw only if no other member implies one.
 *
 *     .brings = "rule=sgd rate=0.05\n"
 *               "if form=fast rejects local_steps: it needs equal weights on all ranks"
 *
 * What follows from a member's traits and callbacks need not be declared. */
typedef struct tally_about {
    const char *name;            /* file name = registry name = symbol */
    const char *brief;           /* one line, no full stop */
    const char *paper;           /* source; "" when there is none to cite */
    const tally_option *options; /* ends with TALLY_END; NULL: no options */
    size_t options_size;         /* of the struct they fill */
    const tally_slot *slots;     /* ends with TALLY_END; NULL: no state */
    const char *brings;          /* its declaration, see above; NULL: none */
} tally_about;

#ifdef __cplusplus
}
#endif
#endif
