/* firewall.h — whether the other hosts can connect to this one, as MPI's daemons must. */

#ifndef TALLY_CLI_LAUNCH_FIREWALL_H
#define TALLY_CLI_LAUNCH_FIREWALL_H

#include "cli/launch/plan.h"

/* Names each host that has tried and failed; one that cannot try passes.  An elastic job fails only
 * if no host is left. */
tally_status firewall_check(const launch_plan *p);

#endif
