/* job_ranks.c — the launcher's numbers for the ranks of a part of its job. */

#include "comm/job_ranks.h"

#include "comm/comm.h"

tally_status tally_job_ranks_inherit(tally_comm *part, const tally_comm *from,
                                     const int *members)
{
    if (!members && !tally_job_ranks(from)) return TALLY_OK;
    TALLY_TRY(tally_comm_explore(part));
    int *numbers = tally_allocate((size_t)part->size, sizeof *numbers);

    if (!numbers) return TALLY_FAIL(MEMORY, "no memory for %d ranks", part->size);
    for (int r = 0; r < part->size; r++)
        numbers[r] = tally_job_rank(from, members ? members[r] : r);
    part->topology->job_rank = numbers;
    return TALLY_OK;
}
