/* parts.h — gradients of a few samples at a time, dealt to the ranks. */

#ifndef TALLY_TRAIN_PROBE_PARTS_H
#define TALLY_TRAIN_PROBE_PARTS_H

#include "tally/probe.h"

/* How many parts of `each` samples there are; at least 1. */
size_t probe_parts(const tally_surface *s, size_t each);

/* Calls `see` with the mean gradient of each part that is this rank's.  Collective. */
tally_status probe_parts_visit(tally_surface *s, size_t each,
                               void (*accumulate)(void *context, const tally_real *g),
                               void *context);

#endif
