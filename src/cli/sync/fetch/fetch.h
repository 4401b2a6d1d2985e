/* fetch.h — brings the results of a job to the launching host. */

#ifndef TALLY_CLI_SYNC_FETCH_FETCH_H
#define TALLY_CLI_SYNC_FETCH_FETCH_H

#include "base/system/lock_file.h"
#include "cli/sync/remote.h"

typedef enum sync_moment {
    FETCH_AT_END,
    FETCH_BETWEEN_LAUNCHES, /* of an elastic job; only from the required hosts */
    FETCH_WHILE_RUNNING     /* the same, without the files that are being written */
} sync_moment;

/* What only the process that has run the job knows.  {0} for any other. */
typedef struct sync_ending {
    /* required: the hosts without which the fetch fails; NULL: all. */
    const command_line *required;
    const char *first; /* the host of rank 0, or NULL */
    bool has_failed;
    bool is_elastic; /* every deletion takes effect, as on a shared disk */
    sync_moment moment;
    size_t *failed_host; /* gets the index of a host whose fetch fails; may be NULL */
} sync_ending;

/* Takes the lock under which a fetch writes its results.  Returns TALLY_BUSY unless it waits. */
tally_status sync_lock_merge(tally_lock **lock, bool waits);

tally_status sync_fetch(sync_record *r, const sync_ending *ending);

/* Fetches the jobs that are not running: those with a key that the caller has locked, or, if that
 * is NULL, those that have results on one of the hosts. */
tally_status sync_fetch_earlier(const remote_shell *shell, const char *key,
                                const command_line *hosts);

#endif
