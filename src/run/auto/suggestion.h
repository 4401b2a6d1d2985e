/* suggestion.h — the last line of a run that has mostly waited for the network. */

#ifndef TALLY_RUN_AUTO_SUGGESTION_H
#define TALLY_RUN_AUTO_SUGGESTION_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* Tells the observer of --strategy auto if rank 0 of a finished run has waited for other hosts during more
 * than half of its training time.  given: what the user said; resolved. */
void auto_suggest(const tally_run *run, const settings *given);

#endif
