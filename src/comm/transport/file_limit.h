/* file_limit.h — the number of files that a process may open. */

#ifndef TALLY_COMM_TRANSPORT_FILE_LIMIT_H
#define TALLY_COMM_TRANSPORT_FILE_LIMIT_H

#include <sys/resource.h>

/* A process that starts the ranks of a host, whatever their number, counts on so many peers. */
enum { TALLY_MAX_HOST_RANKS = 8192 };

/* Over TCP each peer takes a descriptor for each interface, and a server talks to all ranks.  The
 * usual soft limit of 1,024 serves only select().  tally doctor reports a hard limit that is too low. */
static inline void tally_file_limit_raise(rlim_t peers)
{
    const rlim_t wanted = 128 + 8 * peers;
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= wanted) return;
    files.rlim_cur = wanted < files.rlim_max ? wanted : files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
}

#endif
