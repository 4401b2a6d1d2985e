/* lock.c — the lock of a run folder: FOLDER/lock, by the rule of base/system/lock_file.c.
 *
 * Under `tally launch --elastic` the number of the launch is the lock's epoch, so a later launch
 * does not wait for a lost host. */

#include "run/checkpoint/lock.h"

#include "base/file.h"
#include "run/elastic/supervision.h"

static tally_status refuse(const char *folder, const tally_lock_owner *owner)
{
    if (owner->state == TALLY_OWNER_UNNAMED)
        return TALLY_FAIL(BUSY,
                          "another run is using %s (%s): wait for it to end, or choose "
                          "another --output; if its host has failed, remove %s/lock",
                          folder, owner->name, folder);
    return TALLY_FAIL(
        BUSY,
        "another run is using %s (%s): wait for it to end, or choose another --output%s",
        folder, owner->name,
        owner->state == TALLY_OWNER_UNKNOWN
            ? "; if it was killed, --resume takes the folder over"
            : "");
}

tally_status tally_lock_check_launch(const char *folder)
{
    const uint64_t launch = supervision_find().launch;
    char path[TALLY_PATH_MOST];

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    if (!launch || tally_lock_epoch(path) <= launch) return TALLY_OK;
    return TALLY_FAIL(BUSY, "a later launch has taken over %s", folder);
}

tally_status tally_lock_take(tally_lock **lock, const char *folder, int timeout)
{
    char path[TALLY_PATH_MOST], metrics[TALLY_PATH_MOST];
    const tally_lock_request request = {
        .path = path, .timeout = timeout, .epoch = supervision_find().launch};
    tally_lock_owner owner = {0};

    TALLY_TRY(tally_path(path, "%s/lock", folder));
    TALLY_TRY(tally_path(metrics, "%s/metrics.jsonl", folder));
    TALLY_TRY(tally_lock_check_launch(folder));
    const tally_status status = tally_lock_acquire(lock, &request, &owner);

    if (status) return status == TALLY_BUSY ? refuse(folder, &owner) : status;
    /* A lost owner may have been stopped just before a write.  A copy leaves it with a file that is
     * not in the folder. */
    if (owner.state == TALLY_OWNER_LOST &&
        tally_file_copy(metrics, metrics, SIZE_MAX / 2))
        tally_error_clear();
    return TALLY_OK;
}
