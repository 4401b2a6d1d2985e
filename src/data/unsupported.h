/* unsupported.h — the advice for a model or a format that this build cannot run or read. */

#ifndef TALLY_DATA_UNSUPPORTED_H
#define TALLY_DATA_UNSUPPORTED_H

#include "tally/status.h"

/* Returns status; the message of TALLY_UNSUPPORTED gets the advice. */
static inline tally_status tally_advise_if_unsupported(tally_status status)
{
    if (status != TALLY_UNSUPPORTED) return status;
    return TALLY_FAIL(UNSUPPORTED,
                      "%s; python3 -m tally.torch SCRIPT trains any PyTorch model",
                      tally_error_sentence());
}

/* Returns TALLY_UNSUPPORTED for a file or a part of one that needs an optional library. */
static inline tally_status tally_refuse_without(const char *subject,
                                                const char *library,
                                                const char *debian_package)
{
    return TALLY_FAIL(
        UNSUPPORTED,
        "%s needs %s, and Tally was built without it; install it (Debian: %s) and rebuild",
        subject, library, debian_package);
}

#endif
