/* ignored_flags.h — refuses the flags of a resumed run that could have no effect. */

#ifndef TALLY_RUN_RESUME_IGNORED_FLAGS_H
#define TALLY_RUN_RESUME_IGNORED_FLAGS_H

#include "run/config/precedence.h"

/* s has the stored options and the changed flags, resolved.  Returns TALLY_MISMATCH.  Local. */
tally_status ignored_flags_refuse(const settings *s, const char *folder,
                                  const json_t *description);

#endif
