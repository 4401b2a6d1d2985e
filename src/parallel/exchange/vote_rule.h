/* vote_rule.h — an aggregation rule in place of the vote's majority. */

#ifndef TALLY_PARALLEL_EXCHANGE_VOTE_RULE_H
#define TALLY_PARALLEL_EXCHANGE_VOTE_RULE_H

#include "tally/exchange.h"

#include "base/allocation.h"

/* The vectors of one shard at a time.  They lie in the arena. */
typedef struct vote_rule {
    tally_real **rows; /* one for each voter; NULL: the majority decides */
    tally_real *result;
} vote_rule;

/* The sign of the mean is the majority, which is counted on the bits. */
bool vote_rule_is_selected(const char *aggregate);

/* Opens x->aggregator, for shards of at most so many words.  Local. */
tally_status vote_rule_open(vote_rule *r, tally_exchange *x, size_t voters,
                            size_t words, tally_arena *arena);

/* What an owner has received: each voter's signs, and possibly a second plane. */
typedef struct vote_ballots {
    const void *const *inputs;
    tally_span words; /* of the vector */
    uint64_t step;

    enum { VOTE_SIGNS, VOTE_SIGNS_THEN_MASK, VOTE_ABSTENTIONS_THEN_SIGNS } planes;
} vote_ballots;

/* minus, tie <- where the rule's result is negative, and where it is zero.  Local. */
tally_status vote_rule_count(const vote_rule *r, tally_exchange *x, vote_ballots b,
                             uint64_t *minus, uint64_t *tie);

#endif
