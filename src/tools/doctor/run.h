/* run.h — runs all checks of `tally doctor`. */

#ifndef TALLY_TOOLS_DOCTOR_RUN_H
#define TALLY_TOOLS_DOCTOR_RUN_H

#include "tools/console/failure.h"

typedef struct doctor_job {
    cli_failure *failure;
    bool json;
    const char *comm;
    const char *folder; /* to check for storing runs; may be NULL */
    tally_status asked; /* of parsing the arguments; agreed on once there are ranks */
    const char *alone;  /* set by doctor_run: why the ranks could not be launched */
    int wrong;          /* set by doctor_run: the number of such findings */
} doctor_job;

/* Launches the ranks and prints the findings.  Returns TALLY_MISMATCH if a check finds
 * something wrong. */
tally_status doctor_run(doctor_job *j);

/* Prints one line of help for each check. */
void doctor_print_checks(void);

#endif
