/* options.h — the options that --strategy auto sets: --exchange, --compression, --mix and
 * --outer; on unequal hosts also --balance, --trainer and --consistency.  Local. */

#ifndef TALLY_RUN_AUTO_OPTIONS_H
#define TALLY_RUN_AUTO_OPTIONS_H

#include "run/plan/facts.h"

/* Whether the run, which need not be resolved, has that strategy. */
bool auto_is_requested(const tally_run *run);

/* Whether the strategy sets the option with this stored name. */
bool auto_sets(const char *name);

/* text <- the flags of a resolved run that leave nothing to choose, such as "--compression and
 * --mix"; false if there are none.  Those that a strategy has set do not count. */
bool auto_fixed_flags(const tally_run *run, char *text, size_t size);

/* plan_compute for a candidate.  Returns TALLY_OPTION if its flags conflict with the options of the run,
 * or would change any other. */
tally_status auto_try_flags(const tally_run *run, const plan_facts *facts,
                            const char *flags, tally_run *plan);

#endif
