/* pairs.h — examples that are preference pairs.
 *
 * A pair is one example of data/sequences.h: the sequence with the chosen answer, and then the
 * one with the rejected answer.  Samplers, ranks and micro-batches therefore never separate
 * the two.  A pair adds one loss to a score, so tally_sequences_counted counts it once. */

#ifndef TALLY_DATA_PAIRS_H
#define TALLY_DATA_PAIRS_H

#include "data/sequences.h"

/* Set in the first token of the second sequence, which is never counted. */
#define TALLY_RESTARTS (UINT32_C(1) << 30)

static inline uint32_t tally_token_id(uint32_t token)
{
    return token & ~(TALLY_COUNTED | TALLY_RESTARTS);
}

/* Either all examples of a source are pairs, or none is. */
bool tally_source_has_pairs(const tally_source *s);

#endif
