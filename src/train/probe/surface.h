/* surface.h — the loss as a function of the weights, on all ranks. */

#ifndef TALLY_TRAIN_PROBE_SURFACE_H
#define TALLY_TRAIN_PROBE_SURFACE_H

#include "tally/probe.h"

/* s: all but `ranks` is set.  Local. */
tally_status tally_surface_open(tally_surface *s);
void tally_surface_close(tally_surface *s);

/* Samples [first, first + count) with weight 1 / count, for a rank that looks at some by
 * itself, through s->f.  Local. */
tally_samples tally_surface_part(const tally_surface *s, size_t first, size_t count);

/* v <- its sum over the ranks: as many values as there are weights, or a few numbers.
 * Collective. */
tally_status tally_surface_add(tally_surface *s, tally_real *v);
tally_status tally_surface_sum(tally_surface *s, double *v, size_t n);

/* v <- 1 or -1 by a coin of its own, the same on every rank.  Local. */
void tally_surface_signs(const tally_surface *s, uint64_t number, tally_real *v);

#endif
