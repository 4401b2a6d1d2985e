/* progress_on_demand.c — starts the progress thread for work that cannot do without it. */

#include "comm/progress_on_demand.h"

#include "comm/comm.h"
#include "comm/progress.h"
#include "comm/transport/mpi/library.h"

#include <string.h>

static const double nap_seconds = 200e-6; /* between the thread's polls */

tally_status tally_progress_ensure(tally_comm *c)
{
    const char *level = tally_library_threads();

    if (!c->opened || c->size == 1 || c->progress || c->ops->spend) return TALLY_OK;
    if (strcmp(level, "serialized") != 0 && strcmp(level, "multiple") != 0)
        return TALLY_OK;
    return tally_progress_open(c, nap_seconds, tally_task_advance);
}
