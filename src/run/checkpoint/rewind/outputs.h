/* outputs.h — no output replaces an input.
 *
 * Files are compared by identity, so links and other spellings count.  Each function returns
 * TALLY_FILE for an output that must not be written.  An output that is NULL or no regular file
 * passes.  Local; nothing is written. */

#ifndef TALLY_RUN_CHECKPOINT_REWIND_OUTPUTS_H
#define TALLY_RUN_CHECKPOINT_REWIND_OUTPUTS_H

#include "tally/status.h"

#include <jansson.h>

/* Whether an option or a key names an output: trace, trainer.record and so on. */
bool outputs_has_option(const char *name);

/* Protects the files that a value names, alone or as a key of a spec.  It may be NULL. */
tally_status outputs_check_value(const char *output, const char *value);

/* Also protects the files in the folders and patterns that an option reads. */
tally_status outputs_check_option(const char *output, const char *option,
                                  const char *value);

/* Protects the inputs in a run's description, and the loaded plug-ins.  The description may be NULL. */
tally_status outputs_check_inputs(const char *output, const json_t *description);

/* Also protects the files that any run or checkpoint needs. */
tally_status outputs_check(const char *output, const json_t *description);

#endif
