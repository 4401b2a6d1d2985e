/* parts.h — mini-batch gradients, distributed over the ranks. */

#ifndef TALLY_TRAIN_RESEARCH_PROBE_PARTS_H
#define TALLY_TRAIN_RESEARCH_PROBE_PARTS_H

#include "tally/probe.h"

/* How many parts of `each` samples there are; at least 1. */
size_t probe_parts(const tally_surface *s, size_t each);

/* Calls `accumulate` with the mean gradient of each of this rank's parts.
 * Collective. */
tally_status probe_parts_visit(tally_surface *s, size_t each,
                               void (*accumulate)(void *context, const tally_real *g),
                               void *context);

#endif
