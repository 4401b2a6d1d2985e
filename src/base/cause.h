/* cause.h — what code may ask about a failure beyond its status.
 *
 * An error message quotes paths and data, so no decision may depend on its text. */

#ifndef TALLY_BASE_CAUSE_H
#define TALLY_BASE_CAUSE_H

#include "tally/status.h"

typedef enum tally_cause {
    TALLY_CAUSE_NONE,
    TALLY_CAUSE_DAMAGED_RANK_FILE /* a checkpoint can be resumed without that file */
} tally_cause;

/* Gives this thread's failure a cause, unless status is TALLY_OK, and returns status.  tally_agree
 * passes the cause to all ranks, and the next TALLY_FAIL removes it. */
tally_status tally_error_set_cause(tally_status status, tally_cause cause);
tally_cause tally_error_cause(void);

#endif
