/* merge.h — joins two copies of a run's metrics, each of which may lack the lines of some jobs. */

#ifndef TALLY_RUN_METRICS_MERGE_H
#define TALLY_RUN_METRICS_MERGE_H

#include "base/strbuf.h"

/* The step of the first line that has one; UINT64_MAX if none has. */
uint64_t metrics_first_step(tally_passage text);

/* Appends all of `base` to `to`, and in their places the lines of `other` up to step `last` that it lacks.
 * Lines that other programs have written, and those that a failure has torn, come only from `base`. */
void metrics_merge(tally_strbuf *to, tally_passage base, tally_passage other,
                   uint64_t last);

#endif
