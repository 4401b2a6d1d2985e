/* store.h — the inputs that a host keeps between jobs, by the hash of their content.
 *
 * The working directory is the host's cache, and the caller holds its lock. */

#ifndef TALLY_CLI_SYNC_HOST_STORE_H
#define TALLY_CLI_SYNC_HOST_STORE_H

#include "cli/sync/files/disk.h"

/* Notes that the files are in use, but for those of the run folder.  For each one that has changed,
 * BASIS/HASH becomes its earlier version, so that rsync sends only the difference. */
tally_status store_register(const sync_manifest *m, const char *run, const char *basis);

/* Makes the file at an absolute path of a job, if the store has its content. */
tally_status store_check_out(const sync_entry *e, const char *path,
                             const char *temporary, bool *found);

/* Takes back an unchanged file of a job that has ended. */
void store_check_in(const sync_entry *e, const char *path);

/* Removes superseded versions, and what has not been used for two weeks. */
tally_status store_collect_garbage(void);

#endif
