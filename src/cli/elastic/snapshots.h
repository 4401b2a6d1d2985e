/* snapshots.h — makes a job of `tally train --snapshot-every` elastic. */

#ifndef TALLY_CLI_ELASTIC_SNAPSHOTS_H
#define TALLY_CLI_ELASTIC_SNAPSHOTS_H

#include "cli/launch/request.h"

/* Looks for the option in the arguments, the run file and a resumed run on this host.  If it is set,
 * the request becomes elastic, and gets a temporary --output if it needs one. */
tally_status snapshots_apply(launch_request *r);

#endif
