/* training.h — reads and checks the arguments of `tally train` before any host starts. */

#ifndef TALLY_CLI_LAUNCH_TRAINING_H
#define TALLY_CLI_LAUNCH_TRAINING_H

#include "cli/launch/plan.h"
#include "plan/request/settings.h"
#include "tools/console/arguments.h"

#include <jansson.h>

/* The flags that are no options of the run. */
typedef struct training_flags {
    const char *resume, *auto_resume;
    bool dry, quiet, help;
} training_flags;

/* file: NULL, or it gets the contents of the run file.  Close the request after a failure too. */
tally_status training_read(const launch_request *r, cli_run_file *file,
                           training_flags *flags, settings *request);

/* Reads and resolves the command; a resumed run also gives its *description.  Returns false if only
 * the ranks can do so, since their hosts may have other files. */
bool training_resolve(const launch_plan *p, cli_run_file *file, settings *request,
                      json_t **description);

/* Returns TALLY_OPTION if the ranks would refuse to combine the resolved options. */
tally_status training_check_options(const settings *request, bool has_several_ranks);

/* For -n auto: each worker of --strategy async sends its own pushes through its host's link. */
bool training_wants_one_rank_per_host(const launch_plan *p);

/* Resolves and checks the command of a plan that is made, if it trains on other hosts.  On this host
 * alone, it checks only the words. */
tally_status training_check(const launch_plan *p);

#endif
