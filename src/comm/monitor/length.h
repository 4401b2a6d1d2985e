/* length.h — finds different lengths in a program's own split-phase collectives.
 *
 * The transport refuses a message that is too long, and the watchdog compares the collectives of a run. */

#ifndef TALLY_COMM_MONITOR_LENGTH_H
#define TALLY_COMM_MONITOR_LENGTH_H

#include "base/status.h"
#include "comm/job_ranks.h"
#include "comm/tags.h"

static inline bool length_is_checked(const tally_task *t)
{
    return channel_is_of_program((tally_channel)(t->tag / TALLY_TAG(1, 0)));
}

/* r: a finished request of t, which should have had so many bytes; 0: there was none. */
static inline tally_status length_check(const tally_task *t, const tally_request *r,
                                        size_t bytes)
{
    if (bytes == 0 || r->bytes == bytes || !length_is_checked(t)) return TALLY_OK;
    return TALLY_FAIL(
        MISMATCH,
        "rank %d sent %zu bytes where rank %d expected %zu: all ranks must pass the same length to a collective",
        tally_job_rank(t->comm, r->peer), r->bytes,
        tally_job_rank(t->comm, t->comm->rank), bytes);
}

#endif
