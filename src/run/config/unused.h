/* unused.h — warnings about options that have no effect on a run. */

#ifndef TALLY_RUN_CONFIG_UNUSED_H
#define TALLY_RUN_CONFIG_UNUSED_H

#include "tally/run.h"

#include "plan/method/selection.h"

/* Whether no selected member reads the option, or one declares that it ignores it. */
bool tally_option_is_ignored(const tally_selection *s, const tally_choice *x);

/* Warns run->observer, on rank 0, of each option that differs from its default and that
 * nothing in the opened run reads.  Local. */
void tally_unused_warn(const tally_run *run);

#endif
