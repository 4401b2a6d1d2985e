/* environment.h — what the supervisor passes to `tally train` beside its arguments. */

#ifndef TALLY_CLI_ELASTIC_ENVIRONMENT_H
#define TALLY_CLI_ELASTIC_ENVIRONMENT_H

#include "tools/console/arguments.h"

#include <jansson.h>

/* Linux limits a variable to 128 KiB. */
enum { MAX_RUN_FILE_BYTES = 63 << 10 };

/* The variables as an object.  placement: options of the hosted communicator. */
json_t *elastic_environment(const cli_run_file *file, const char *placement);

/* In a rank: the run file as it was when the job began, if there is one. */
cli_run_file elastic_run_file(void);

/* The placement options that the supervisor has given this rank, each after a comma; "" without
 * a supervisor. */
const char *elastic_placement(void);

#endif
