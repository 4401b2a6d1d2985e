/* input_files.c — whether the files that a run reads in place are still what they were. */

#include "run/health/input_files.h"

#include "base/status.h"
#include "base/system/mapped_files.h"
#include "run/internals.h"

enum { MAX_SPEAKING_RANKS = 8 };

/* Each host may have its own copy, so in a large job one rank of each speaks. */
tally_status run_check_input_files(tally_run *run)
{
    const bool speaks =
        run->comm->size <= MAX_SPEAKING_RANKS || run->comm->node_rank == 0;

    return tally_mappings_check(run_internals_of(run)->first_mapping,
                                speaks ? run->observer.warned : NULL,
                                run->observer.context);
}

void run_explain_by_input_files(tally_run *run, tally_status failure)
{
    tally_error error;

    if (!failure || failure == TALLY_MISMATCH || failure == TALLY_ABORTED) return;
    tally_error_save(&error);
    if (run_check_input_files(run) && run->observer.warned)
        run->observer.warned(run->observer.context, tally_error_sentence());
    tally_error_restore(&error);
}
