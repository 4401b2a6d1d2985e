/* surface.h — the loss as a function of the weights, on all ranks. */

#ifndef TALLY_TRAIN_RESEARCH_PROBE_SURFACE_H
#define TALLY_TRAIN_RESEARCH_PROBE_SURFACE_H

#include "tally/probe.h"

/* All of s except `ranks` must be set.  Local. */
tally_status tally_surface_open(tally_surface *s);
void tally_surface_close(tally_surface *s);

/* Samples [first, first + count) with weight 1 / count, for a rank to evaluate on its
 * own through s->f.  Local. */
tally_samples tally_surface_part(const tally_surface *s, size_t first, size_t count);

/* v <- its sum over the ranks: a vector of the weights' length, or n scalars.
 * Collective. */
tally_status tally_surface_add(tally_surface *s, tally_real *v);
tally_status tally_surface_sum(tally_surface *s, double *v, size_t n);

/* v <- independent random signs, the same on every rank.  Local. */
void tally_surface_signs(const tally_surface *s, uint64_t number, tally_real *v);

#endif
