/* support.h — whether and how `tally launch --elastic` can run a resolved request.  Local. */

#ifndef TALLY_RUN_ELASTIC_SUPPORT_H
#define TALLY_RUN_ELASTIC_SUPPORT_H

#include "tally/run.h"

#include "plan/request/settings.h"

/* Whether each launch is a plain job with one rank per process.  Otherwise the number of ranks is
 * fixed.  has_choice: the request resumes a run that --strategy auto or async has planned. */
bool elastic_uses_real_ranks(const settings *request, bool has_choice);

/* Returns TALLY_OPTION for options that only work on hosts that stay. */
tally_status elastic_check_options(const settings *request);

/* Whether a command or a program sets --snapshot-every; the value of a stored run does not count. */
bool elastic_asks_for_snapshots(const settings *request);

/* Returns TALLY_OPTION if it does, and no supervisor would restart the run, unless a process without a
 * launcher saves that often.  The options must be resolved. */
tally_status elastic_check_snapshots(const tally_run *run);

#endif
