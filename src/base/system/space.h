/* space.h — a write that finds the disk or the quota full makes the cache give way. */

#ifndef TALLY_BASE_SPACE_H
#define TALLY_BASE_SPACE_H

#include "tally/status.h"

#include <sys/types.h>

/* What the cache gives up, in this order. */
typedef enum tally_space_level {
    TALLY_SPACE_OLDER_HALF,
    TALLY_SPACE_UNUSED, /* by this process */
    TALLY_SPACE_ALL,
    TALLY_SPACE_LEVELS
} tally_space_level;

/* Removes files on that device, and returns whether it has found any. */
typedef bool tally_space_evictor(dev_t device, tally_space_level level);

void tally_space_set_evictor(tally_space_evictor *evict);

/* Whether status and this thread's error, which may be that of another rank, report ENOSPC or EDQUOT. */
bool tally_space_is_lacking(tally_status status);

/* Evicts from the file system that has or would have `path`.  Keeps the thread's error. */
bool tally_space_evict(const char *path, tally_space_level level);

/* After a write to path: whether to repeat it, since it has lacked space and some was freed.  *level
 * starts at 0.  Repeat the whole file, because NFS reports an error after it has dropped earlier bytes. */
bool tally_space_reclaim(tally_status status, const char *path, int *level);

#endif
