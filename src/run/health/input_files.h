/* input_files.h — whether the files that a run reads in place are still what they were. */

#ifndef TALLY_RUN_HEALTH_INPUT_FILES_H
#define TALLY_RUN_HEALTH_INPUT_FILES_H

#include "tally/run.h"

/* Returns TALLY_MISMATCH, with the name of a file that has changed.  Local. */
tally_status run_check_input_files(tally_run *run);

/* Warns of such a file after another failure, which it may have caused.  Local. */
void run_explain_by_input_files(tally_run *run, tally_status failure);

#endif
