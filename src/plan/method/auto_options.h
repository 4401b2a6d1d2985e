/* auto_options.h — the options that --strategy auto sets: --exchange, --compression, --mix and
 * --outer; with a derived recipe the batch size, steps and optimizer;
 * also --balance, --trainer and --consistency.  Local. */

#ifndef TALLY_PLAN_METHOD_AUTO_OPTIONS_H
#define TALLY_PLAN_METHOD_AUTO_OPTIONS_H

#include "plan/facts.h"
#include "plan/request/settings.h"

/* Whether the run, which need not be resolved, has that strategy. */
bool auto_is_requested(const settings *s);

/* Whether it is a new command with --strategy async, for which the same search chooses among servers. */
bool auto_is_async(const settings *s);

/* Whether the strategy sets the option with this stored name. */
bool auto_sets(const char *name);

/* text <- the flags of a resolved run that leave nothing to choose, such as "--compression and
 * --mix"; false if there are none.  Those that a strategy has set do not count. */
bool auto_fixed_flags(const settings *s, char *text, size_t size);

/* Whether the search has candidates for the recipe and the consistency model of that plan's server. */
bool auto_knows_server(const settings *plan);

/* Whether the request gives no batch size, per rank or global. */
bool auto_batch_is_open(const settings *request);

/* Whether a candidate's plan has no conflict, and differs from the plan with all-reduce only in what
 * the strategy may change. */
bool auto_keeps_options(const settings *exact, const settings *candidate,
                        bool sets_optimizer);

#endif
