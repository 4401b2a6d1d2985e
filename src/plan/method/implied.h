/* implied.h — the defaults that selected members imply for other options. */

#ifndef TALLY_PLAN_METHOD_IMPLIED_H
#define TALLY_PLAN_METHOD_IMPLIED_H

#include "plan/method/validation.h"

enum { TALLY_IMPLIED_MOST = 128 }; /* bytes of an implied value */

/* For each option, by its index: a bit for each source whose default it does not take. */
typedef struct tally_dropped {
    uint16_t sources[TALLY_CHOICES_MOST];
} tally_dropped;

/* order <- all options, each after those that can imply it.  Returns their number. */
size_t tally_implied_order(const tally_selection *s,
                           tally_choice *order[TALLY_CHOICES_MOST]);

/* The value of an option that nobody sets: what a resolved member implies, copied to
 * `buffer` and noted in c->implied_by, or else the option's own default. */
const char *tally_implied_value(const tally_selection *s, const tally_dropped *dropped,
                                tally_choice *c, char buffer[TALLY_IMPLIED_MOST]);

/* Drops an implied default that takes part in the conflict.  Returns whether there
 * was one: the options must then be resolved again. */
bool tally_implied_drop(const tally_selection *s, const tally_conflict *conflict,
                        tally_dropped *dropped);

/* Restores the dropped defaults of an option that is in conflict without them too, so
 * that the error names what the user would have got.  Returns whether there was one. */
bool tally_implied_restore(const tally_selection *s, tally_dropped *dropped);

#endif
