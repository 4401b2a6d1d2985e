/* voter.h — who votes, and on what: a rank or a host, with or without error feedback. */

#ifndef TALLY_PARALLEL_EXCHANGE_VOTER_H
#define TALLY_PARALLEL_EXCHANGE_VOTER_H

#include "tally/exchange.h"

#include "base/allocation.h"
#include "comm/collective/shards.h"
#include "comm/two_level.h"
#include "kernels/device/kernels.h"

/* The slots of exchange vote.  Without error feedback it has only the first. */
enum { VOTE_VERDICT, VOTE_RESIDUAL, VOTE_SCALE };

/* A rank's part of its voter. */
typedef struct voter {
    tally_exchange *x;
    size_t first;       /* the coordinates before it have no ballot */
    two_level levels;   /* flat: the rank is a voter by itself */
    double feedback;    /* the exchange's key */
    double vote_size;   /* 0: no error feedback */
    double common_size; /* that of a host with the mean number of ranks */
    const struct voter_input *input;
    shard_transfer *sums; /* of the host, for each bucket; NULL in the flat form */
    shard_inboxes inboxes;
    tally_arena arena;
} voter;

/* Also opens x->state.  feedback, input: the exchange's keys.  Collective. */
tally_status voter_open(voter *v, tally_exchange *x, bool wants_hosts, double feedback,
                        const char *input);

/* The host's sum of bucket k becomes collective `number` + k of the exchange. */
tally_status voter_open_sums(voter *v, size_t number);
void voter_close(voter *v);

static inline bool voter_is_host(const voter *v)
{
    return !two_level_is_flat(&v->levels);
}

/* The coordinates of bucket k that have a ballot; there may be none. */
tally_span voter_bucket(const voter *v, size_t k);

/* Calls `ready` once this rank's slice of bucket k holds the voter's values: at once, or from a later
 * poll or wait.  A host's sum overwrites that slice.  Collective. */
tally_status voter_start(voter *v, size_t k, tally_real *values,
                         tally_status (*ready)(void *context), void *context);
tally_status voter_wait(voter *v, size_t k);

/* Adds the messages of that sum. */
void voter_bill(const voter *v, size_t k, tally_bill *bill);

/* The coordinates of bucket k for which this rank casts the voter's ballot: whole words, or none. */
tally_span voter_slice(const voter *v, size_t k);

/* The state and the constants of the kernel that makes the ballot of a step. */
sign_feedback_arguments voter_feedback(const voter *v, uint64_t step);

/* See tally_vote_gain. */
double voter_gain(const voter *v);

/* Runs it on the host, for such a slice.  ballot.mask may be NULL. */
tally_status voter_pack(const voter *v, tally_span slice, uint64_t step,
                        tally_real *values, tally_view ballot);

#endif
