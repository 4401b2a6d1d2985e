/* memory.h — memory limits, and a check that an allocation fits before it is made.
 *
 * Linux overcommits memory and later kills the process that touches it, so a successful
 * malloc proves nothing.  Only hard limits refuse an allocation; except before a run's mark, what the cgroup
 * holds counts against them too.  The available memory is an estimate, which omits swap and caches such as that of
 * ZFS, so exceeding it gives a warning.  Local; thread-safe. */

#ifndef TALLY_BASE_MEMORY_H
#define TALLY_BASE_MEMORY_H

#include "tally/status.h"

#include <stdint.h>

/* Total bytes for all processes of this cgroup: physical memory, or the limit of the
 * cgroup (v1 or v2) if that is lower. */
uint64_t tally_memory_limit(void);

/* The same with the machine's swap added to its physical memory. */
uint64_t tally_memory_hard_limit(void);

/* Bytes that are available now. */
uint64_t tally_memory_left(void);

/* The lower of this process's limits on address space and data; *flag <- its ulimit flag. */
double tally_memory_process_limit(char *flag);

/* The bytes that this process may still map under those limits, less a margin. */
double tally_memory_process_left(void);

typedef enum memory_quantity {
    MEMORY_LIMIT,
    MEMORY_HARD_LIMIT,
    MEMORY_LEFT,
    MEMORY_HARD_LEFT
} memory_quantity;

/* Those bytes on a system whose /proc and /sys are under root. */
uint64_t tally_memory_below(const char *root, memory_quantity q);

/* Sets how many ranks allocate equal amounts from this memory; the default is 1.
 * is_first: the caller is the first rank of its host.  A process that has only others does not warn. */
void tally_memory_share(int ranks, bool is_first);

/* Notes what is left for those ranks together.  Call it before a collective that precedes their large
 * allocations: later, what a faster rank has taken would count twice.
 * is_restart: the ranks or their predecessors may hold some of what they need, so what is left must not refuse them. */
void tally_memory_mark(bool is_restart);

/* The bytes that those ranks may take together: what was marked, or `left` (tally_memory_left) if that is
 * more.  Without a mark there is no such limit. */
double tally_memory_left_for_ranks(double left);

/* The same for the bytes beyond which the kernel kills one of them: the cgroup's limit, less what cannot be
 * reclaimed, plus the free swap that it may use.  There is no such limit outside of cgroups. */
double tally_memory_hard_left_for_ranks(void);

/* Warns on stderr that memory is short, once in the life of the process. */
void tally_memory_warn(const char *format, ...) TALLY_PRINTF(1, 2);

/* Whether so many more bytes stay within the hard limit and ulimit.  Adds up small amounts, so it is cheap.  May warn. */
bool tally_memory_allows(uint64_t bytes);

/* Returns TALLY_MEMORY if `bytes` more on each of those ranks exceed the hard limit, what is left of
 * it, or the ulimit of this one.  May warn.  what: printf format of a plural subject for the message,
 * such as "activations of 32 samples". */
tally_status tally_memory_check(double bytes, const char *what, ...) TALLY_PRINTF(2, 3);

#endif
