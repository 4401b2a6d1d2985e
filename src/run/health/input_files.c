/* input_files.c — whether the files that a run reads in place are still what they were. */

#include "run/health/input_files.h"

#include "base/status.h"
#include "base/system/mapped_files.h"
#include "run/internals.h"

/* Every rank speaks for itself, since its host may have its own copy. */
tally_status run_check_input_files(tally_run *run)
{
    return tally_mappings_check(run_internals_of(run)->first_mapping,
                                run->observer.warned, run->observer.context);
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
