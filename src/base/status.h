/* status.h — the part of failures that only the library itself uses. */

#ifndef TALLY_BASE_STATUS_H
#define TALLY_BASE_STATUS_H

#include "tally/status.h"

#include <stdbool.h>

enum { TALLY_SENTENCE_MOST = 1024, TALLY_TRACE_MOST = 2048 };

/* A thread's last failure. */
typedef struct tally_error {
    char sentence[TALLY_SENTENCE_MOST];
    char trace[TALLY_TRACE_MOST];
    bool agreed;
    int cause; /* a tally_cause */
} tally_error;

/* Carries a failure over others that follow it, or from one thread to another. */
void tally_error_save(tally_error *error);
void tally_error_restore(const tally_error *error);

/* Takes over a failure that every rank now knows of: its sentence replaces this
 * thread's, and tally_error_agreed is true until the next failure. */
tally_status tally_error_adopt(tally_status status, const char *sentence);

/* What code may ask about a failure beyond its status.  An error message quotes paths and data, so
 * no decision may depend on its text. */
typedef enum tally_cause {
    TALLY_CAUSE_NONE,
    TALLY_CAUSE_NO_SPACE,    /* a disk or a quota is full */
    TALLY_CAUSE_NAMED_LIMIT, /* of TALLY_MEMORY: the message says what has run out */
    TALLY_CAUSE_USAGE,       /* a command line is wrong on every host */
    TALLY_CAUSE_TOO_MANY_CLASSES, /* more than --data.classes_most */
    TALLY_CAUSE_DAMAGED_RANK_FILE /* a checkpoint can be resumed without that file */
} tally_cause;

/* Gives this thread's failure a cause, unless status is TALLY_OK, and returns status.  tally_agree
 * passes the cause to all ranks, and the next TALLY_FAIL removes it. */
tally_status tally_error_set_cause(tally_status status, tally_cause cause);
tally_cause tally_error_cause(void);

#define TALLY_FAIL_BECAUSE(name, cause, ...)                                           \
    tally_error_set_cause(TALLY_FAIL(name, __VA_ARGS__), TALLY_CAUSE_##cause)

/* Fails for an errno of a call on a file, and appends its text to the message.  The status is
 * TALLY_MEMORY for ENOMEM, and otherwise TALLY_FILE. */
#define TALLY_FAIL_ERRNO(code, ...)                                                    \
    tally_fail_errno(code, __FILE__, __LINE__, __func__, __VA_ARGS__)

tally_status tally_fail_errno(int code, const char *file, int line,
                              const char *function, const char *format, ...)
    TALLY_PRINTF(5, 6);

tally_cause tally_cause_of_errno(int code);

/* Whether this rank had the failure that tally_agree has passed to all. */
bool tally_error_is_own(void);
void tally_error_set_own(bool is_own);

#endif
