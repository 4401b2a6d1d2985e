/* space.c — a write that finds the disk or the quota full makes the cache give way.
 *
 * statvfs does not show a user's quota, so only a failed write tells that space is needed. */

#include "base/system/space.h"

#include "base/file.h"
#include "base/status.h"

#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

static tally_space_evictor *_Atomic evictor;

void tally_space_set_evictor(tally_space_evictor *evict)
{
    evictor = evict;
}

bool tally_space_is_lacking(tally_status status)
{
    return status == TALLY_FILE && tally_error_cause() == TALLY_CAUSE_NO_SPACE;
}

bool tally_space_evict(const char *path, tally_space_level level)
{
    static thread_local bool is_evicting; /* the evictor may make a folder */
    tally_space_evictor *evict = evictor;
    char copy[TALLY_PATH_MOST], *existing = copy;
    struct stat info;
    tally_error error;

    if (!evict || is_evicting) return false;
    snprintf(copy, sizeof copy, "%s", path);
    while (stat(existing, &info) != 0) {
        if (strlen(existing) <= 1 && strchr("./", *existing)) return false;
        existing = dirname(existing);
    }
    tally_error_save(&error);
    is_evicting = true;
    const bool has_freed = evict(info.st_dev, level);

    is_evicting = false;
    tally_error_restore(&error);
    return has_freed;
}

bool tally_space_reclaim(tally_status status, const char *path, int *level)
{
    while (tally_space_is_lacking(status) && *level < TALLY_SPACE_LEVELS)
        if (tally_space_evict(path, (tally_space_level)(*level)++)) return true;
    return false;
}
