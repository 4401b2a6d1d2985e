/* options.h — the options that --strategy auto sets: --exchange, --compression, --mix and
 * --outer; on unequal hosts also --balance, --trainer and --consistency.  Local. */

#ifndef TALLY_RUN_AUTO_OPTIONS_H
#define TALLY_RUN_AUTO_OPTIONS_H

#include "tally/run.h"

#include <jansson.h>

/* Whether the run, which need not be resolved, has that strategy. */
bool auto_is_requested(const tally_run *run);

/* Whether the strategy sets the option with this stored name. */
bool auto_sets(const char *name);

/* For help: what any strategy gives to an option, in words if it chooses; NULL: nothing. */
const char *auto_describe_value(const tally_about *strategy, const char *option);

/* options: tally_config_json of `given`, for another run to take.  If `given` has the strategy,
 * they get it too, and lose those of its options that nobody has set. */
tally_status auto_leave_open(const tally_run *given, json_t *options);

/* Undoes that once `run` has chosen. */
tally_status auto_fill_in(const tally_run *run, json_t *options);

/* text <- the flags of a resolved run that leave nothing to choose, such as "--compression and
 * --mix"; false if there are none.  Those that a strategy has set do not count. */
bool auto_fixed_flags(const tally_run *run, char *text, size_t size);

/* *changed <- `run` with these flags, resolved.  It borrows from `run`, and is closed by
 * tally_config_close, after a failure too.  Returns TALLY_OPTION if the flags conflict with the
 * options of the run, or would change any other. */
tally_status auto_try_flags(const tally_run *run, const char *flags,
                            tally_run *changed);

/* Gives a run whose data is open the values that `options` has for those of the strategy's options
 * that nobody has set.  All other options stay as they are. */
tally_status auto_adopt(tally_run *run, const json_t *options);

/* Before that, for a new run: the options that divide work among unequal hosts.  If the trainer
 * changes, the caller opens it again. */
tally_status auto_adopt_division(tally_run *run, const json_t *options);

#endif
