/* changes.h — how the options of a resumed run differ from those of its checkpoint.
 *
 *     an option defines   a change
 *     the method          keeps the weights and the step, and resets the state of that component
 *     the problem         is refused if the checkpoint does not fit; otherwise it resets the optimizer
 *     the start           is refused, since it could have no effect
 *     nothing             takes effect
 *
 * method/traits.c has the class of each option, and the default for its keys.  A member declares the
 * exceptions, as in "defines start label scale"; a trainer may also name an option of the run.  All
 * functions are local. */

#ifndef TALLY_PLAN_RESUME_CHANGES_H
#define TALLY_PLAN_RESUME_CHANGES_H

#include "plan/method/traits.h"
#include "plan/request/settings.h"

enum { CHANGES_TEXT_MAX = 300 };

typedef struct change_list {
    char text[CHANGES_TEXT_MAX]; /* "--loss from cross_entropy to mse"; "": no change */
    char before[CHANGES_TEXT_MAX]; /* "with --loss cross_entropy" */
    char after[CHANGES_TEXT_MAX];  /* "--loss mse" */
    bool has_other_data;
} change_list;

typedef struct option_changes {
    change_list method, problem, start;
    change_list rate; /* the learning rate and its schedule */
    /* Parts of a checkpoint, separated by spaces: those to reset, and those that continue if their
     * arrays still fit. */
    char reset[CHANGES_TEXT_MAX], altered[CHANGES_TEXT_MAX];
} option_changes;

/* Whether the state of either optimizer means the same to the other.  They may be NULL. */
bool changes_share_state(const tally_about *a, const tally_about *b);

/* Whether rounds of local steps begin or cease to exchange signs, for which the outer optimizer needs another
 * learning rate and new state.  exchange and aggregate: the members after the resume. */
bool changes_outer_scale(const json_t *description, const tally_about *exchange,
                         const tally_about *aggregate);

/* Whether an option has another member or any other key than in the description. */
bool changes_has(const settings *s, const json_t *description, const char *option);

/* Data may move, so its options count only if has_other_data. */
option_changes changes_find(const settings *s, const json_t *description,
                            bool has_other_data);

/* Returns TALLY_MISMATCH if a flag changes a key that defines the start. */
tally_status changes_refuse_ignored(const settings *s, const char *folder,
                                    const json_t *description);

/* key may be NULL. */
void changes_add(change_list *l, const char *option, const char *key,
                 const char *before, const char *after);

/* Returns TALLY_MISMATCH, with both values and the command that starts a new run from `folder`. */
tally_status changes_refuse(const change_list *l, const char *folder,
                            const json_t *description);

#endif
