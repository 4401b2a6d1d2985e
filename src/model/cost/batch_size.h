/* batch_size.h — the rows that samples become in a network, for cost models. */

#ifndef TALLY_MODEL_COST_BATCH_SIZE_H
#define TALLY_MODEL_COST_BATCH_SIZE_H

#include "data/loader.h"

/* Samples of a fixed size are one row each.  Packed examples have a row per token. */
typedef struct tally_batch_size {
    size_t examples, rows;
    size_t counted; /* rows that the loss reads */
    /* length: that of the example that a token is in, as a mean over tokens; 0: not packed. */
    size_t length;
} tally_batch_size;

tally_batch_size tally_batch_size_of(const tally_batch *batch);

/* The size of a whole request; without s.rows, of s.count average training samples.  It may
 * overwrite the packed micro-batch that was loaded last. */
tally_batch_size tally_request_size(const tally_loader *l, tally_samples s);

#endif
