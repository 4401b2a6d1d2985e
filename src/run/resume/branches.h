/* branches.h — keeps the work of a host that has continued a run apart from the others. */

#ifndef TALLY_RUN_RESUME_BRANCHES_H
#define TALLY_RUN_RESUME_BRANCHES_H

#include "run/resume/choice.h"

/* Sets aside the checkpoints of each disk whose newest one is not known to be on the branch of the chosen
 * one, and then chooses again.  *is_other <- whether this disk was one.  Collective over the keepers. */
tally_status branches_set_aside(resume_choice *c, bool *is_other);

#endif
