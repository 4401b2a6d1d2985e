/* branches.h — keeps the work of a host that has continued a run apart from the others. */

#ifndef TALLY_RUN_RESUME_BRANCHES_H
#define TALLY_RUN_RESUME_BRANCHES_H

#include "tally/comm.h"

#include "run/elastic/inventory.h"

/* Sets aside the checkpoints of each disk whose newest one is not known to precede checkpoint `id` of
 * disk `source`.  *has_changed <- whether any disk has.  Collective over the keepers. */
tally_status branches_set_aside(tally_comm *keepers, const char *folder,
                                const inventory *own, int source, uint64_t id,
                                bool *has_changed);

#endif
