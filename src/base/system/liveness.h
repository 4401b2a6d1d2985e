/* liveness.h — asks the kernel whether a process, such as the owner of a file lock, is alive. */

#ifndef TALLY_BASE_LIVENESS_H
#define TALLY_BASE_LIVENESS_H

#include <stdint.h>

/* Equal for processes that see each other under the same process IDs; 0 if it is not known. */
uint64_t tally_pid_namespace(void);

/* Tells a process from a later one with the same ID.  0 if it has ended; UINT64_MAX if it is hidden. */
uint64_t tally_process_start(uint64_t pid);
bool tally_process_is_stopped(uint64_t pid);

/* For a file on which the caller holds an flock: equal for all whom that lock is known to exclude,
 * on any host.  0 if it may exclude only the processes of this host. */
uint64_t tally_flock_scope(const char *path);

#endif
