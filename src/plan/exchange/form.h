/* form.h — chooses the form of an exchange, for the command and for every interface of the library.  Local. */

#ifndef TALLY_PLAN_EXCHANGE_FORM_H
#define TALLY_PLAN_EXCHANGE_FORM_H

#include "plan/recipe/recipe.h"
#include "plan/request/settings.h"

/* Whether the vote's Signum is only a default, for which vote_adamw may stand. */
bool plan_suits_vote_adamw(const recipe *r);

/* Sets the error feedback of a vote.  The learning rate depends on it. */
void plan_choose_vote(recipe *r);

/* Sets the levels, the replies and the buckets, unless they are given. */
void plan_choose_exchange(recipe *r);

/* Whether the result must not depend on the hosts, which rules out two levels. */
bool plan_promises_equal_bits(const recipe *r);

/* The number of vectors that the exchange combines: those of the hosts, or of the workers. */
double plan_count_senders(const recipe *r);

#endif
