/* wrapper.h — the rank wrapper: the part of a launch that runs on each rank's host. */

#ifndef TALLY_CLI_LAUNCH_WRAPPER_H
#define TALLY_CLI_LAUNCH_WRAPPER_H

#include "cli/launch/words.h"

/* Appends what precedes the program.  domains: the ranks of a host under -n auto, else 0.  An
 * optional wrapper is skipped on a host without Tally. */
void wrapper_command(command_line *c, const char *tally, size_t domains,
                     bool is_optional);

/* `tally launch --rank [--domains=N] PROGRAM ...`; the words end with NULL. */
tally_status wrapper_run(char *const *words, int *code);

#endif
