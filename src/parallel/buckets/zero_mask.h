/* zero_mask.h — keeps the result of an exchange zero where the gradient stays zero on all ranks.
 *
 * The vote, PowerSGD and scaled signs fill in zeros, which would move pruned weights and padding rows.
 *
 *     zero_mask_mark(&z, g, span);          for all spans, before the exchange changes g
 *     zero_mask_agree(&z);                  while its messages travel
 *     zero_mask_apply(&z, span, &result); */

#ifndef TALLY_PARALLEL_BUCKETS_ZERO_MASK_H
#define TALLY_PARALLEL_BUCKETS_ZERO_MASK_H

#include "tally/exchange.h"

#include "base/allocation.h"

#define ZERO_MASK_PART  "zeros"
#define ZERO_MASK_ARRAY ZERO_MASK_PART ".history"

/* Starts as {0}, which can be closed. */
typedef struct zero_mask {
    const tally_exchange *exchange; /* borrowed; NULL: it needs no mask */
    tally_state state;              /* zeros are a valid state */
    size_t pass;                    /* whose history the next step uses */
    bool is_discarded;              /* the result of this step, on all ranks */
    bool is_verified;               /* the ranks have compared their states */

    /* A bit for each weight.  Before agree: its gradient is not zero here.  After it, if has_frozen: it
     * gets the result. */
    uint64_t *bits;
    bool has_frozen;

    /* Workspace. */
    tally_arena arena;
    struct reduce_workspace *reductions;
    size_t *first_words; /* of each tensor in a plane of the history, and the end */
    uint64_t *nonzero, *message;
    uint8_t *flags;
} zero_mask;

/* x is open.  Local. */
tally_status zero_mask_open(zero_mask *z, const tally_exchange *x);
void zero_mask_close(zero_mask *z);

/* Opens a state without history, into which a stored array of so many bytes fits if it is valid. */
tally_status zero_mask_open_state(const zero_mask *z, tally_state *state, size_t bytes);

/* After a restore that had no history: any weight may have had a gradient, and keeps its error feedback. */
void zero_mask_assume_gradients(zero_mask *z);

/* Writes z->bits for a span that begins at a multiple of 64. */
tally_status zero_mask_mark(zero_mask *z, tally_real *g, tally_span span);

/* Collective. */
tally_status zero_mask_agree(zero_mask *z);

/* Gives bits a mask, or zeroes numbers in place unless they show an overflow. */
void zero_mask_apply(zero_mask *z, tally_span span, tally_view *result);

#endif
